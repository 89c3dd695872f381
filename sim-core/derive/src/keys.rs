//! `#[derive(Keys)]`: a table of the keys or choices of a type, and the reading and the schema that follow from it.

use crate::attributes::{Key, comment, is_number, names_key, optional};
use crate::costs;
use proc_macro2::TokenStream;
use quote::{format_ident, quote};
use syn::ext::IdentExt;
use syn::{Data, DataEnum, DeriveInput, Error, Expr, Fields, Ident, Result};

pub fn derive(input: &DeriveInput) -> Result<TokenStream> {
    let help = comment(&input.attrs);
    match &input.data {
        Data::Struct(group) => of_group(&input.ident, &help, &group.fields),
        Data::Enum(choice) => of_choice(&input.ident, &help, choice),
        Data::Union(_) => Err(Error::new(input.ident.span(), "keys are declared on a struct or an enum")),
    }
}

fn of_group(name: &Ident, help: &str, fields: &Fields) -> Result<TokenStream> {
    let (mut rows, mut defaults, mut readers, mut flattened) = (vec![], vec![], vec![], vec![]);
    for field in fields {
        let (member, of) = (field.ident.as_ref().expect("keys have names"), &field.ty);
        let key = Key::of(&field.attrs)?.unwrap_or_default();
        if key.is_flattened {
            let (table, group) = (quote!(<#of as crate::keys::Declared>::table()), key.overrides.iter());
            rows.push(
                quote!(keys.extend(#table.keys.iter().cloned() #(.map(|key| key.overriding(#group)))*);),
            );
            defaults.push(quote!(#member: Default::default()));
            flattened.push(quote! {
                key if <#of as crate::keys::Declared>::table().names.contains(&key) => self.#member.read(key, map)?,
            });
            continue;
        }
        let (key_name, key_help) =
            (key.name.as_ref().unwrap_or(member).unraw().to_string(), key.help(&field.attrs));
        let (is_required, is_optional, value) =
            (key.is_required, optional(of).is_some(), optional(of).unwrap_or(of));
        let described = match &key.formula {
            Some(unit) => quote!(Option<crate::keys::units::#unit>),
            None if is_required => quote!(#value),
            None => quote!(#of),
        };
        let mut row = quote!(crate::keys::Key::new(#key_name, #key_help, #is_required, crate::keys::schema_of::<#described>));
        if key.formula.is_some() {
            row = quote!(#row.formula());
        }
        let mut read = quote!(map.next_value::<Option<#value>>()?);
        if is_number(value) {
            let range = key.range.as_ref().filter(|range| !range.iter().any(|bound| names_key(bound)));
            let (range, default) =
                (some(range.map(|[low, high]| quote!([#low, #high]))), some(key.stated_default()));
            row = quote!(#row.number(<#value as crate::keys::Number>::KIND, #default, #range));
            if !key.is_resolved {
                read = quote!(map.next_value_seed(Self::table().key(#key_name).in_range::<#value>())?);
            }
        }
        let cost = costs::of_row(member, value, key.formula.is_some(), &field.attrs)?;
        rows.push(quote!(keys.push(#row #cost);));
        let default = match &key.default {
            Some(_) if is_optional => quote!(None),
            Some(_) if is_number(value) => quote!(Self::table().key(#key_name).default_value()),
            Some(Expr::Path(choice)) => quote!(<#value>::#choice),
            Some(literal) => quote!(#literal.into()),
            None => quote!(Default::default()),
        };
        defaults.push(quote!(#member: #default));
        readers.push(match (is_optional, is_required) {
            (true, false) => quote!(#key_name => self.#member = #read,),
            (true, true) => {
                quote!(#key_name => self.#member = Some(crate::keys::required::<_, A::Error>(#read, #key_name)?),)
            }
            (false, true) => {
                quote!(#key_name => self.#member = crate::keys::required::<_, A::Error>(#read, #key_name)?,)
            }
            (false, false) => quote!(#key_name => if let Some(value) = #read { self.#member = value },),
        });
    }
    let declared = declared(name, help, &rows, &quote!(group_schema));
    Ok(quote! {
        #declared

        impl Default for #name {
            fn default() -> Self {
                #[allow(unused_imports)]
                use crate::keys::Declared;
                Self { #(#defaults),* }
            }
        }

        impl crate::keys::ReadGroup for #name {
            fn read<'de, A: serde::de::MapAccess<'de>>(&mut self, key: &str, map: &mut A) -> Result<(), A::Error> {
                #[allow(unused_imports)]
                use crate::keys::Declared;
                match key {
                    #(#readers)*
                    #(#flattened)*
                    _ => unreachable!("the table lists only the keys above"),
                }
                Ok(())
            }
        }

        impl<'de> serde::Deserialize<'de> for #name {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                crate::keys::read_group(deserializer)
            }
        }
    })
}

fn of_choice(name: &Ident, help: &str, choice: &DataEnum) -> Result<TokenStream> {
    let (mut rows, mut readers, mut groups) = (vec![], vec![], vec![]);
    for variant in &choice.variants {
        let (member, variant_name) = (&variant.ident, variant.ident.to_string());
        let variant_help = Key::of(&variant.attrs)?.unwrap_or_default().help(&variant.attrs);
        let mut cost = TokenStream::new();
        let (payload, reader) = match &variant.fields {
            Fields::Unit => (None, quote!(payload.unit_variant().map(|()| Self::#member))),
            Fields::Unnamed(fields) => {
                let of = &fields.unnamed[0].ty;
                cost = costs::of_row(member, of, false, &variant.attrs)?;
                (Some(quote!(#of)), quote!(payload.newtype_variant().map(Self::#member)))
            }
            Fields::Named(fields) => {
                let group = format_ident!("{name}{member}");
                let members: Vec<_> = fields.named.iter().map(|field| &field.ident).collect();
                let types = fields.named.iter().map(|field| &field.ty);
                let keys = of_group(&group, "", &variant.fields)?;
                groups.push(quote!(struct #group { #(#members: #types),* } #keys));
                let reader = quote!(payload.newtype_variant().map(|#group { #(#members),* }| Self::#member { #(#members),* }));
                (Some(quote!(#group)), reader)
            }
        };
        rows.push(choice_row(&variant_name, &variant_help, payload, &cost));
        readers.push(quote!(#variant_name => #reader,));
    }
    let declared = declared(name, help, &rows, &quote!(choice_schema));
    Ok(quote! {
        const _: () = {
            #(#groups)*
            #declared

            impl crate::keys::ReadChoice for #name {
                fn read<'de, A: serde::de::VariantAccess<'de>>(name: &str, payload: A) -> Result<Self, A::Error> {
                    match name {
                        #(#readers)*
                        _ => unreachable!("the table lists only the choices above"),
                    }
                }
            }

            impl<'de> serde::Deserialize<'de> for #name {
                fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                    crate::keys::read_choice(deserializer)
                }
            }
        };
    })
}

/// The statement that adds a choice to its table.
pub fn choice_row(name: &str, help: &str, payload: Option<TokenStream>, cost: &TokenStream) -> TokenStream {
    let schema = some(payload.map(|of| quote!(crate::keys::schema_of::<#of>)));
    quote!(keys.push(crate::keys::Key::choice(#name, #help, #schema) #cost);)
}

/// The table of a type, and its schema. A type without help is the payload of a choice, and is described in its place.
pub fn declared(name: &Ident, help: &str, rows: &[TokenStream], schema: &TokenStream) -> TokenStream {
    let (type_name, is_inline) = (name.to_string(), help.is_empty());
    quote! {
        impl crate::keys::Declared for #name {
            #[allow(clippy::vec_init_then_push)]
            fn table() -> &'static crate::keys::KeyTable {
                static TABLE: std::sync::LazyLock<crate::keys::KeyTable> = std::sync::LazyLock::new(|| {
                    let mut keys = Vec::new();
                    #(#rows)*
                    crate::keys::KeyTable::new(#type_name, #help, keys)
                });
                &TABLE
            }
        }

        impl schemars::JsonSchema for #name {
            fn inline_schema() -> bool {
                #is_inline
            }

            fn schema_name() -> std::borrow::Cow<'static, str> {
                #type_name.into()
            }

            fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
                <Self as crate::keys::Declared>::table().#schema(generator)
            }
        }
    }
}

/// An option as an expression.
pub fn some(value: Option<impl quote::ToTokens>) -> TokenStream {
    value.map_or_else(|| quote!(None), |value| quote!(Some(#value)))
}
