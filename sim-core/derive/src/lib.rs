//! The macros that declare the keys of scenarios. The header of the module `keys`, which their output calls, explains their use.

mod attributes;
mod costs;
mod keys;
mod settings;

use proc_macro::TokenStream;
use syn::{DeriveInput, Error, parse_macro_input};

/// Makes a type a part of the file format: it can be read, its ranges are checked, and it has a schema.
#[proc_macro_derive(Keys, attributes(key, cost))]
pub fn derive_keys(input: TokenStream) -> TokenStream {
    keys::derive(&parse_macro_input!(input as DeriveInput)).unwrap_or_else(Error::into_compile_error).into()
}

/// Declares keys on the fields that the engine reads, and derives their written form, their resolution and the way back.
#[proc_macro_derive(Settings, attributes(key, settings, cost))]
pub fn derive_settings(input: TokenStream) -> TokenStream {
    let input = parse_macro_input!(input as DeriveInput);
    settings::derive(&input).unwrap_or_else(Error::into_compile_error).into()
}

/// Passes the costs of keys on through a part of the model that has no keys of its own. `Settings` includes it.
#[proc_macro_derive(Costs, attributes(cost))]
pub fn derive_costs(input: TokenStream) -> TokenStream {
    costs::derive(&parse_macro_input!(input as DeriveInput)).unwrap_or_else(Error::into_compile_error).into()
}
