//! `#[cost(..)]`, and `#[derive(Costs)]`: the code that scales every key with a given cost.

use crate::attributes::{Key, is_named};
use proc_macro2::TokenStream;
use quote::{format_ident, quote};
use syn::parse::ParseStream;
use syn::{Attribute, Data, DeriveInput, Error, Field, Fields, Ident, Result, Token, Type};

/// The types of keys that must declare their cost.
const COSTLY: [&str; 6] = ["Duration", "BitRate", "Size", "GasAmount", "TxRate", "Factor"];

/// The arguments of `#[cost(..)]`.
pub struct Declaration {
    cost: Ident,
    role: Ident,
}

impl Declaration {
    fn of(attributes: &[Attribute]) -> Result<Option<Self>> {
        let parse = |input: ParseStream<'_>| -> Result<Self> {
            let cost: Ident = input.parse()?;
            let role: Ident = match input.parse::<Option<Token![,]>>()? {
                Some(_) => input.parse()?,
                None => format_ident!("Burden"),
            };
            Ok(Self { cost, role })
        };
        among(attributes).next().map(|attribute| attribute.parse_args_with(parse)).transpose()
    }
}

/// The attributes `#[cost(..)]` among others.
pub fn among(attributes: &[Attribute]) -> impl Iterator<Item = &Attribute> {
    attributes.iter().filter(|attribute| attribute.path().is_ident("cost"))
}

/// The call that adds a key's cost to its row. A time, a rate or a capacity without a declaration is an error.
pub fn of_row(name: &Ident, of: &Type, is_formula: bool, attributes: &[Attribute]) -> Result<TokenStream> {
    match Declaration::of(attributes)? {
        Some(Declaration { cost, .. }) if cost == "None" => Ok(TokenStream::new()),
        Some(Declaration { cost, role }) => {
            Ok(quote!(.costing(crate::keys::cost::Cost::#cost, crate::keys::cost::Role::#role)))
        }
        None if is_formula || is_named(of, &COSTLY) => Err(Error::new(
            name.span(),
            format!(
                "declare what `{name}` costs, as in `#[cost(Latency)]`, or `#[cost(None)]`; see `keys::cost`"
            ),
        )),
        None => Ok(TokenStream::new()),
    }
}

pub fn derive(input: &DeriveInput) -> Result<TokenStream> {
    let name = &input.ident;
    let arms = match &input.data {
        Data::Struct(group) => vec![arm(&quote!(Self), &group.fields)?],
        Data::Enum(choice) => {
            let of_variant = |variant: &syn::Variant| {
                let member = &variant.ident;
                arm(&quote!(Self::#member), &variant.fields)
            };
            choice.variants.iter().map(of_variant).collect::<Result<Vec<_>>>()?
        }
        Data::Union(_) => return Err(Error::new(name.span(), "costs are declared on a struct or an enum")),
    };
    Ok(quote! {
        #[allow(unused_variables, unused_imports, clippy::all)]
        impl crate::keys::cost::Costs for #name {
            fn scale_cost(&mut self, cost: crate::keys::cost::Cost, scale: crate::keys::cost::Scale<'_>) {
                use crate::keys::cost::WithoutCosts as _;
                match self { #(#arms)* }
            }
        }
    })
}

fn arm(constructor: &TokenStream, fields: &Fields) -> Result<TokenStream> {
    let members = fields.members();
    let variables: Vec<Ident> =
        (0..fields.len()).map(|position| format_ident!("field_{}", position)).collect();
    let statements = fields.iter().zip(&variables).map(|(field, variable)| statement(field, variable));
    let statements = statements.collect::<Result<Vec<_>>>()?;
    Ok(quote!(#constructor { #(#members: #variables),* } => { #(#statements)* }))
}

fn statement(field: &Field, variable: &Ident) -> Result<TokenStream> {
    let Some(Declaration { cost, role }) = Declaration::of(&field.attrs)? else {
        return Ok(quote!(crate::keys::cost::Member(#variable).scale_member(cost, scale);));
    };
    if cost == "None" || role == "Indirect" {
        return Ok(TokenStream::new());
    }
    let mut scaled = quote!(scale(crate::keys::cost::Role::#role, amount));
    // The engine relies on the ranges of factors.
    if let Some(Key { written_as: Some(unit), range: Some([low, high]), .. }) = Key::of(&field.attrs)?
        && is_named(&unit, &["Factor"])
    {
        let kind = quote!(<crate::keys::units::Factor as crate::keys::Number>::KIND);
        scaled = quote!(#scaled.clamp(#kind.stated(#low), #kind.stated(#high)));
    }
    Ok(quote! {
        if cost == crate::keys::cost::Cost::#cost {
            crate::keys::cost::Amount::scale_amount(#variable, &|amount: u64| #scaled);
        }
    })
}
