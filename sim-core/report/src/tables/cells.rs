//! How the values of records are stored in cells, and read back from them.

use super::Get;
use super::scan::Cell;
use sim_model::records::record::RunRecord;

/// Adds a row to the run that it belongs to.
pub(super) type ReadRow = fn(&mut CellReader<'_>, &mut RunRecord) -> Result<(), Fault>;

/// Why a row cannot be read. All but the last are about the column that was read last.
pub(super) enum Fault {
    Missing,
    WrongType,
    Null,
    /// The cell's value, which the record's field cannot hold.
    Invalid(String),
    /// The row contradicts the run.
    Row(String),
}

impl From<&str> for Fault {
    fn from(problem: &str) -> Self {
        Self::Row(problem.to_owned())
    }
}

impl From<Cell> for Fault {
    fn from(unexpected: Cell) -> Self {
        if unexpected == Cell::Null { Self::Null } else { Self::WrongType }
    }
}

/// The cells of one row, which are read in the order of the table's columns.
///
/// The closures that its methods take are never called. They let the compiler infer the type that was written.
pub(super) struct CellReader<'a> {
    /// The cell of a column; `None` if the file lacks the column.
    pub cell: &'a dyn Fn(usize) -> Option<Cell>,
    /// The column that was read last.
    pub column: usize,
}

impl CellReader<'_> {
    pub fn skip(&mut self) {
        self.column += 1;
    }

    fn take<T: CellValue>(&mut self) -> Result<T, Fault> {
        self.skip();
        T::load((self.cell)(self.column).ok_or(Fault::Missing)?)
    }

    pub fn value<R, T: CellValue>(&mut self, _: impl Fn(&R) -> T) -> Result<T, Fault> {
        self.take()
    }

    pub fn scaled<R, T: Integer, const PER: u128>(&mut self, _: impl Fn(&R) -> T) -> Result<T, Fault> {
        Ok(self.take::<ScaledInteger<T, PER>>()?.0)
    }

    pub fn array<R, T: CellValue + Copy + Default, const N: usize>(
        &mut self,
        _: impl Fn(&R, usize) -> T,
        _: impl Fn() -> [String; N],
    ) -> Result<[T; N], Fault> {
        let mut values = [T::default(); N];
        for value in &mut values {
            *value = self.take()?;
        }
        Ok(values)
    }
}

/// A type that a file has columns of.
pub(super) trait Stored: Sized {
    type Nullable: Stored + Default + From<Self>;

    fn get<R>(get: fn(&R) -> Self) -> Get<R>;
}

macro_rules! stored {
    ($($type:ty, $nullable:ty, $variant:ident;)*) => {$(
        impl Stored for $type {
            type Nullable = $nullable;

            fn get<R>(get: fn(&R) -> Self) -> Get<R> {
                Get::$variant(get)
            }
        }
    )*};
}

stored! {
    u64, Option<u64>, U64;
    Option<u64>, Self, OptU64;
    Option<f64>, Self, OptF64;
    Option<bool>, Self, OptBool;
    Option<String>, Self, OptText;
}

/// A value that one cell holds.
pub(super) trait CellValue: Sized {
    type Stored: Stored;

    fn store(self) -> Self::Stored;

    fn load(cell: Cell) -> Result<Self, Fault>;
}

macro_rules! values {
    ($($type:ty, $stored:ty, |$variant:ident($value:ident)| $load:expr;)*) => {$(
        impl CellValue for $type {
            type Stored = $stored;

            fn store(self) -> $stored {
                self.into()
            }

            fn load(cell: Cell) -> Result<Self, Fault> {
                if let Cell::$variant($value) = cell { $load } else { Err(cell.into()) }
            }
        }
    )*};
}

values! {
    u64, u64, |Integer(value)| Ok(value);
    u32, u64, |Integer(value)| value.try_into().map_err(|_| Fault::Invalid(value.to_string()));
    u16, u64, |Integer(value)| value.try_into().map_err(|_| Fault::Invalid(value.to_string()));
    f64, Option<f64>, |Real(value)| Ok(value);
    bool, Option<bool>, |Bool(value)| Ok(value);
    String, Option<String>, |Text(value)| Ok(value);
}

impl<T: CellValue> CellValue for Option<T> {
    type Stored = <T::Stored as Stored>::Nullable;

    #[inline]
    fn store(self) -> Self::Stored {
        self.map(|value| value.store().into()).unwrap_or_default()
    }

    fn load(cell: Cell) -> Result<Self, Fault> {
        if matches!(cell, Cell::Null) { Ok(None) } else { T::load(cell).map(Some) }
    }
}

/// An enum that is stored by the names of its values.
pub(super) trait Named: Copy {
    fn all() -> impl IntoIterator<Item = Self>;

    fn text(self) -> impl AsRef<str>;
}

/// Implements [`Named`], given all values of a type and the name of one.
macro_rules! named {
    ($type:ty, $all:expr, $name:expr) => {
        impl $crate::tables::cells::Named for $type {
            fn all() -> impl IntoIterator<Item = Self> {
                $all
            }

            fn text(self) -> impl AsRef<str> {
                $name(self)
            }
        }
    };
}

pub(super) use named;

impl<T: Named> CellValue for T {
    type Stored = Option<String>;

    fn store(self) -> Option<String> {
        Some(self.text().as_ref().to_owned())
    }

    fn load(cell: Cell) -> Result<Self, Fault> {
        let name = String::load(cell)?;
        T::all().into_iter().find(|value| value.text().as_ref() == name).ok_or(Fault::Invalid(name))
    }
}

/// An integer that is stored as a floating point number, divided by `PER`.
pub(super) struct ScaledInteger<T, const PER: u128>(pub T);

impl<T: Integer, const PER: u128> CellValue for ScaledInteger<T, PER> {
    type Stored = Option<f64>;

    fn store(self) -> Option<f64> {
        Some(self.0.to_real()? / PER as f64)
    }

    fn load(cell: Cell) -> Result<Self, Fault> {
        // Rounding halves to even gives the same integer however often it is stored and loaded.
        let real = Option::<f64>::load(cell)?.map(|real| (real * PER as f64).round_ties_even());
        T::from_real(real).map(Self).ok_or(Fault::Null)
    }
}

/// An integer, or an optional one.
pub(super) trait Integer: Sized {
    fn to_real(self) -> Option<f64>;

    /// `None` if the type cannot be null.
    fn from_real(real: Option<f64>) -> Option<Self>;
}

macro_rules! integers {
    ($($type:ty),*) => {$(
        impl Integer for $type {
            fn to_real(self) -> Option<f64> {
                Some(self as f64)
            }

            fn from_real(real: Option<f64>) -> Option<Self> {
                real.map(|real| real as Self)
            }
        }
    )*};
}

integers!(u64, i64, u128, i128);

impl<T: Integer> Integer for Option<T> {
    fn to_real(self) -> Option<f64> {
        self?.to_real()
    }

    fn from_real(real: Option<f64>) -> Option<Self> {
        Some(T::from_real(real))
    }
}
