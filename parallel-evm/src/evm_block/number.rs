//! Numbers as tools write them: `21000`, `"21000"` or `"0x5208"`.

use revm::primitives::U256;
use serde::{Deserialize, Deserializer, de};
use std::{fmt, marker::PhantomData};

/// An integer in any of these notations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Number<T>(pub T);

impl<'de, T: TryFrom<U256>> Deserialize<'de> for Number<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(NumberVisitor(PhantomData))
    }
}

struct NumberVisitor<T>(PhantomData<T>);

impl<T: TryFrom<U256>> de::Visitor<'_> for NumberVisitor<T> {
    type Value = Number<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bits = 8 * size_of::<T>();
        write!(f, "a whole number of at most {bits} bits, decimal or hexadecimal with 0x")
    }

    fn visit_u64<E: de::Error>(self, number: u64) -> Result<Number<T>, E> {
        let fits = T::try_from(U256::from(number)).map(Number);
        fits.map_err(|_| E::invalid_value(de::Unexpected::Unsigned(number), &self))
    }

    fn visit_f64<E: de::Error>(self, number: f64) -> Result<Number<T>, E> {
        // Integers that do not fit 64 bits arrive here, rounded.
        let problem = format!("{number:e} cannot be read exactly: write it in quotes, decimal or with 0x");
        Err(E::custom(problem))
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Number<T>, E> {
        let number = text.trim().parse::<U256>().ok().and_then(|number| T::try_from(number).ok());
        number.map(Number).ok_or_else(|| E::invalid_value(de::Unexpected::Str(text), &self))
    }
}
