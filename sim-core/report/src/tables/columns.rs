//! [`columns!`], which makes a table's columns and its reader from one list.

/// Defines a function that returns a table's columns, and optionally one that reads a row back into its run.
///
/// A row has the fields `run` and `record`. The first column is always `arm`. Every other one is an entry
/// `WHAT, unit, meaning;`, whose type in the file follows from its [`CellValue`](super::cells::CellValue). `WHAT` is one of these:
///
/// | entry | written from | read into |
/// |---|---|---|
/// | `field gas_used` | `record.gas_used` | the same field |
/// | `field offline_ns as "down_ns"` | `record.offline_ns` | the same field |
/// | `let cores = r.record.execution.cores` | the expression | the variable `cores` of the reader |
/// | `derived block = r.index as u64` | the expression | nothing |
///
/// With `[n in NAMES]` after its name, an entry is an array with a column for each name. After the meaning,
/// `per 1e6` stores an integer as a floating point number, divided by 1e6.
///
/// If the reader starts with `let record = Record { .. };`, the `field` entries are added to that literal.
macro_rules! columns {
    (
        $(#[$doc:meta])*
        $vis:vis fn $columns:ident for |$r:ident: &$row:ty| {$(
            $(field $field:ident)? $(let $local:ident)? $(derived $derived:ident)?
            $(as $name:literal)? $([$n:ident in $names:expr])? $(= $value:expr)?,
            $unit:literal, $meaning:expr $(, per $per:expr)?;
        )*}
        $(fn $read:ident($run:ident) $body:tt)?
    ) => {
        $(#[$doc])*
        $vis fn $columns<'a>() -> Vec<$crate::tables::Column<$row>> {
            use $crate::tables::{Get, cells::{Stored, CellValue}, column};
            let arm = Get::OptText(|row: &$row| Some(row.run.model.name.clone()));
            let mut columns = vec![column("arm", "-", "arm of the comparison", arm)];
            $(columns!(
                @write columns, $row, $unit, $meaning,
                columns!(@get $r, $row, $(field $field)? $([$n])? $(= $value)?),
                $([$names])? ($($name,)? stringify!($($field)? $($local)? $($derived)?)) $(per $per)?
            );)*
            columns
        }

        columns!(@reader $($read $run $body)?; [$($($field)?)*] $((
            [$($field)? $($local)?] columns!(@get $r, $row, $(field $field)? $([$n])? $(= $value)?),
            $([$names])? $(per $per)?
        ))*);
    };

    (@get $r:ident, $row:ty, field $field:ident) => { |$r: &$row| Clone::clone(&$r.record.$field) };
    (@get $r:ident, $row:ty, field $field:ident [$n:ident]) => { |$r: &$row, $n: usize| $r.record.$field[$n] };
    (@get $r:ident, $row:ty, $([$n:ident])? = $value:expr) => { |$r: &$row $(, $n: usize)?| $value };

    (@write $columns:ident, $row:ty, $unit:expr, $meaning:expr, $get:expr, [$names:expr] $ignored:tt) => {
        $columns.extend($names.iter().enumerate().map(|(n, name)| {
            column(name, $unit, $meaning, Get::Nth(|row: &$row, n| CellValue::store($get(row, n)).into(), n))
        }))
    };
    (@write $columns:ident, $row:ty, $unit:expr, $meaning:expr, $get:expr, ($name:expr $(, $ignored:expr)?) $(per $per:expr)?) => {
        $columns.push(column($name, $unit, $meaning, Stored::get(|row: &$row| {
            let value = $get(row);
            $(let value = $crate::tables::cells::ScaledInteger::<_, { $per as u128 }>(value);)?
            CellValue::store(value)
        })))
    };

    (@reader ; $($ignored:tt)*) => {};
    (@reader $read:ident $run:ident $body:tt; $fields:tt $($entry:tt)*) => {
        // The types of the variables are inferred from the expressions that write them, whose rows borrow for `'a`.
        #[allow(clippy::extra_unused_lifetimes)]
        pub(super) fn $read<'a>(
            cells: &mut $crate::tables::cells::CellReader<'_>,
            $run: &mut sim_model::records::record::RunRecord,
        ) -> Result<(), $crate::tables::cells::Fault> {
            $(columns!(@read cells, $entry);)*
            columns!(@body $fields $body);
            Ok(())
        }
    };

    (@read $cells:ident, ([] $($ignored:tt)*)) => { $cells.skip() };
    (@read $cells:ident, ([$variable:ident] $get:expr, [$names:expr])) => {
        let $variable = $cells.array($get, || $names)?;
    };
    (@read $cells:ident, ([$variable:ident] $get:expr, per $per:expr)) => {
        let $variable = $cells.scaled::<_, _, { $per as u128 }>($get)?;
    };
    (@read $cells:ident, ([$variable:ident] $get:expr,)) => {
        let $variable = $cells.value($get)?;
    };

    (@body [$($field:ident)*] { let $record:ident = $type:ident { $($others:tt)* }; $($rest:tt)* }) => {
        let $record = $type { $($field,)* $($others)* };
        $($rest)*
    };
    (@body [] $body:block) => { $body };
}

pub(super) use columns;
