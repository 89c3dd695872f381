//! `#[derive(Settings)]`: the written form of a type of the model, its resolution, and the way back.

use crate::attributes::{Key, comment, is_named, names_key, optional};
use crate::costs;
use crate::keys::{choice_row, declared, some};
use proc_macro2::TokenStream;
use quote::{ToTokens, format_ident, quote};
use syn::ext::IdentExt;
use syn::parse::ParseStream;
use syn::{Attribute, Data, DataEnum, DeriveInput, Error, Expr, Field, Fields, Ident, Result, Token, Type};

pub fn derive(input: &DeriveInput) -> Result<TokenStream> {
    let (name, help) = (&input.ident, comment(&input.attrs));
    let (spec, written_form, resolve, written) = match &input.data {
        Data::Enum(choice) if choice.variants.iter().all(|variant| variant.fields.is_empty()) => {
            let row = |variant: &syn::Variant| {
                choice_row(&variant.ident.to_string(), &comment(&variant.attrs), None, &TokenStream::new())
            };
            let rows: Vec<_> = choice.variants.iter().map(row).collect();
            let table = declared(name, &help, &rows, &quote!(choice_schema));
            (
                name.clone(),
                table,
                quote!(Ok(spec.clone())),
                quote!(crate::keys::group::choice(&format!("{self:?}"))),
            )
        }
        Data::Enum(choice) => of_choice(Names::of(input)?.spec, &help, choice)?,
        Data::Struct(group) => {
            let names = Names::of(input)?;
            let Group { mut written_form, resolve, members, keys, written } =
                Group::new(&names, &help, &group.fields, &quote!(Self))?;
            written_form.extend(inheritance(name, &group.fields)?);
            let resolve = quote!(#resolve Ok(Self { #(#members),* }));
            (names.spec, written_form, resolve, quote!(let Self { #(#keys,)* .. } = self; #written.node()))
        }
        Data::Union(_) => return Err(Error::new(name.span(), "keys are declared on a struct or an enum")),
    };
    let costs = costs::derive(input)?;
    Ok(quote! {
        #written_form
        #costs

        #[allow(unused_variables, clippy::all)]
        impl crate::keys::Settings for #name {
            type Spec = #spec;

            fn resolve(spec: &#spec, path: &str, base: Option<&Self>) -> Result<Self, crate::keys::Refusal> {
                #resolve
            }

            fn written(&self) -> crate::keys::tree::Node {
                #written
            }
        }
    })
}

/// For a struct with optional fields that have defaults: a method that gives each one's value, and one that fills them from another.
fn inheritance(name: &Ident, fields: &Fields) -> Result<TokenStream> {
    let (mut getters, mut inherited) = (Vec::new(), Vec::new());
    for field in fields {
        let (Some(of), Some(key)) = (optional(&field.ty), Key::of(&field.attrs)?) else { continue };
        let (member, setting) = (&field.ident, Setting::new(field, key));
        inherited.push(quote!(self.#member = self.#member.or(other.#member);));
        if let (Some(unit), Some(default)) = (setting.unit(), setting.key.stated_default()) {
            getters.push(quote! {
                /// The value of this field, or its default.
                pub fn #member(&self) -> #of {
                    static DEFAULT: std::sync::LazyLock<u64> =
                        std::sync::LazyLock::new(|| <#unit as crate::keys::Number>::KIND.stated(#default));
                    self.#member.unwrap_or_else(|| *DEFAULT as #of)
                }
            });
        }
    }
    Ok(if getters.is_empty() {
        TokenStream::new()
    } else {
        quote! {
            impl #name {
                #(#getters)*

                /// Takes the keys that this leaves out from `other`.
                pub fn inherit(&mut self, other: &Self) {
                    #(#inherited)*
                }
            }
        }
    })
}

/// The arguments of `#[settings(..)]`: the name of the written form, and its nested groups.
struct Names {
    spec: Ident,
    groups: Vec<Field>,
}

impl Names {
    fn of(input: &DeriveInput) -> Result<Self> {
        let attribute = input.attrs.iter().find(|attribute| attribute.path().is_ident("settings"));
        let missing =
            || Error::new(input.ident.span(), "name the written form, as in `#[settings(DiskSpec)]`");
        attribute.ok_or_else(missing)?.parse_args_with(|input: ParseStream<'_>| {
            let spec = input.parse()?;
            input.parse::<Option<Token![,]>>()?;
            Ok(Self {
                spec,
                groups: input.parse_terminated(Field::parse_named, Token![,])?.into_iter().collect(),
            })
        })
    }
}

fn of_choice(
    spec: Ident,
    help: &str,
    choice: &DataEnum,
) -> Result<(Ident, TokenStream, TokenStream, TokenStream)> {
    let (mut groups, mut variants, mut resolvers, mut writers) = (vec![], vec![], vec![], vec![]);
    for variant in &choice.variants {
        let (member, name, doc) = (&variant.ident, variant.ident.to_string(), comment(&variant.attrs));
        match &variant.fields {
            Fields::Unnamed(_) | Fields::Named(_) if let Some(key) = Key::of(&variant.attrs)? => {
                let field = variant.fields.iter().next().expect("the choice has one number");
                let number = variant.fields.members().next();
                let doc = key.help(&variant.attrs);
                let setting = Setting { name: member.clone(), member: member.clone(), field, key };
                let unit = setting.unit().ok_or_else(|| Error::new(member.span(), "this is not a number"))?;
                let value = setting.number(&unit, &quote!(Some(*spec)), &quote!(path), &quote!(None), &[])?;
                let cost = costs::among(&variant.attrs);
                variants.push(quote!(#[doc = #doc] #(#cost)* #member(#unit)));
                resolvers.push(quote!(#spec::#member(spec) => Self::#member { #number: crate::keys::given(#value, path)? },));
                let written = quote!(<#unit as crate::keys::Number>::KIND.written(*value as u64));
                writers.push(
                    quote!(Self::#member { #number: value } => crate::keys::group::with(#name, #written),),
                );
            }
            Fields::Unit => {
                variants.push(quote!(#[doc = #doc] #member));
                resolvers.push(quote!(#spec::#member => Self::#member,));
                writers.push(quote!(Self::#member => crate::keys::group::choice(#name),));
            }
            Fields::Unnamed(fields) => {
                let of = &fields.unnamed[0].ty;
                variants.push(quote!(#[doc = #doc] #member(crate::keys::SpecOf<#of>)));
                resolvers.push(quote!(#spec::#member(spec) => {
                    let base = match base { Some(Self::#member(base)) => Some(base), _ => None };
                    Self::#member(crate::keys::Settings::resolve(spec, path, base)?)
                }));
                writers.push(quote!(Self::#member(value) => crate::keys::group::with(#name, crate::keys::Settings::written(value)),));
            }
            Fields::Named(_) => {
                let names = Names { spec: format_ident!("{spec}{member}"), groups: Vec::new() };
                let Group { written_form, resolve, members, keys, written } =
                    Group::new(&names, "", &variant.fields, &quote!(Self::#member))?;
                let payload = names.spec;
                groups.push(written_form);
                variants.push(quote!(#[doc = #doc] #member(#payload)));
                resolvers.push(quote!(#spec::#member(spec) => { #resolve Self::#member { #(#members),* } }));
                writers.push(quote!(Self::#member { #(#keys,)* .. } => #written.choice(#name),));
            }
        }
    }
    let written_form = quote! {
        #(#groups)*
        #[doc = #help]
        #[derive(Clone, Debug, PartialEq, crate::keys::Keys)]
        pub enum #spec { #(#variants),* }
    };
    Ok((spec, written_form, quote!(Ok(match spec { #(#resolvers)* })), quote!(match self { #(#writers)* })))
}

/// The code for a struct, or for a variant with named fields.
struct Group {
    written_form: TokenStream,
    /// Statements that bind a variable to the value of each key.
    resolve: TokenStream,
    /// The initialiser of every field.
    members: Vec<TokenStream>,
    /// The fields that are keys.
    keys: Vec<Ident>,
    /// An expression that builds the written group from references to `keys`.
    written: TokenStream,
}

impl Group {
    fn new(names: &Names, help: &str, fields: &Fields, constructor: &TokenStream) -> Result<Self> {
        let (mut settings, mut members, mut resolve) = (Vec::new(), Vec::new(), TokenStream::new());
        for field in fields {
            let member = field.ident.clone().expect("keys have names");
            let inherited = inherited(&member);
            resolve.extend(quote!(let #inherited = match base { Some(#constructor { #member, .. }) => Some(#member), _ => None };));
            match Key::of(&field.attrs)? {
                Some(key) => {
                    members.push(quote!(#member));
                    settings.push(Setting::new(field, key));
                }
                None => members.push(quote!(#member: #inherited.cloned().unwrap_or_default())),
            }
        }
        let within = |group: Option<&Ident>| -> Vec<&Setting<'_>> {
            settings.iter().filter(|setting| setting.key.group.as_ref() == group).collect()
        };
        let (mut written_form, mut nested, mut written) = (TokenStream::new(), vec![], writer(&within(None)));
        for Field { attrs, ident, ty, .. } in &names.groups {
            let (keys, name) = (within(ident.as_ref()), ident.to_token_stream().to_string());
            written_form.extend(spec_struct(ty, &comment(attrs), &keys, &[]));
            nested.push(quote!(#(#attrs)* pub #ident: #ty));
            let inner = writer(&keys);
            written = quote!(#written.nested(#name, #inner));
        }
        written_form.extend(spec_struct(&names.spec, help, &within(None), &nested));
        // A default or a range may depend on the keys that depend on none, and on earlier ones.
        let (dependent, plain): (Vec<_>, Vec<_>) =
            settings.iter().partition(|setting| setting.is_dependent());
        for setting in plain.iter().chain(&dependent) {
            resolve.extend(setting.resolver(&settings)?);
        }
        let keys = settings.iter().map(|setting| setting.member.clone()).collect();
        Ok(Self { written_form, resolve, members, keys, written })
    }
}

/// The variable that holds a field of the base, if there is one.
fn inherited(member: &Ident) -> Ident {
    format_ident!("inherited_{member}")
}

fn spec_struct(
    name: &impl ToTokens,
    help: &str,
    settings: &[&Setting<'_>],
    nested: &[TokenStream],
) -> TokenStream {
    let fields = settings.iter().map(|setting| setting.declaration());
    quote! {
        #[doc = #help]
        #[derive(Clone, Debug, PartialEq, crate::keys::Keys)]
        #[allow(missing_docs, clippy::empty_docs)]
        pub struct #name { #(#fields,)* #(#nested),* }
    }
}

fn writer(settings: &[&Setting<'_>]) -> TokenStream {
    let calls = settings.iter().map(|setting| {
        let (writer, name) = (setting.writer(), setting.name.unraw().to_string());
        if setting.key.writes_none { quote!(#writer.or_none(#name)) } else { writer }
    });
    quote!(crate::keys::group::GroupBuilder::default() #(#calls)*)
}

/// A field that is a key.
struct Setting<'a> {
    name: Ident,
    member: Ident,
    field: &'a Field,
    key: Key,
}

impl<'a> Setting<'a> {
    fn new(field: &'a Field, key: Key) -> Self {
        let member = field.ident.clone().expect("keys have names");
        Self { name: key.name.clone().unwrap_or_else(|| member.clone()), member, field, key }
    }

    /// The type of the field, without its `Option`.
    fn value_type(&self) -> &Type {
        optional(&self.field.ty).unwrap_or(&self.field.ty)
    }

    /// The type in which a number is written; `None` if the field is not a number.
    fn unit(&self) -> Option<TokenStream> {
        is_named(self.value_type(), &["u8", "u16", "u32", "u64", "usize"]).then(|| {
            match &self.key.written_as {
                Some(unit) if !is_named(unit, &["u64"]) => quote!(crate::keys::units::#unit),
                _ => quote!(u64),
            }
        })
    }

    fn is_dependent(&self) -> bool {
        matches!(self.key.default, Some(Expr::Block(_)))
            || self.key.range.iter().flatten().any(|bound| names_key(bound))
    }

    /// The field of the written form.
    fn declaration(&self) -> TokenStream {
        let (name, of) = (&self.name, self.value_type());
        let docs = self.field.attrs.iter().filter(|attribute: &&Attribute| attribute.path().is_ident("doc"));
        if self.key.is_flattened {
            return quote!(#(#docs)* #[key(flatten)] pub #name: crate::keys::SpecOf<#of>);
        }
        let default = self.key.default.iter().filter(|_| self.key.stated_default().is_some());
        let range = self.key.range.iter().map(|[low, high]| format!("{low}..={high}"));
        let required = self.key.is_required.then(|| quote!(required));
        let formula = self.key.formula.iter();
        let cost = costs::among(&self.field.attrs);
        let written_as = self.unit().unwrap_or_else(|| quote!(crate::keys::SpecOf<#of>));
        quote!(#(#docs)* #(#cost)* #[key(resolved, #(default = #default,)* #(range = #range,)* #(formula = #formula,)* #required)] pub #name: Option<#written_as>)
    }

    /// The statement that binds the field's name to its value.
    fn resolver(&self, all: &[Self]) -> Result<TokenStream> {
        let (member, name, of) = (&self.member, &self.name, self.value_type());
        let is_optional = optional(&self.field.ty).is_some();
        let group = self.key.group.iter();
        let given = quote!(spec #(.#group)* .#name);
        let inherited = inherited(member);
        let base = if is_optional { quote!(#inherited.and_then(Option::as_ref)) } else { quote!(#inherited) };
        if self.key.is_flattened {
            let value = quote!(<#of as crate::keys::Settings>::resolve(&#given, path, #base)?);
            return Ok(if is_optional {
                quote!(let #member = Some(#value);)
            } else {
                quote!(let #member = #value;)
            });
        }
        let dotted = self
            .key
            .group
            .iter()
            .chain([name])
            .map(|part| part.unraw().to_string())
            .collect::<Vec<_>>()
            .join(".");
        let here = quote!(&crate::keys::below(path, #dotted));
        let value = match (self.unit(), &self.key.default) {
            _ if self.key.is_negated => quote!(#given.map(|flag| !flag).or(#base.copied()).or(Some(false))),
            (Some(unit), _) => self.number(&unit, &given, &here, &quote!(#base.copied()), all)?,
            (None, default) => {
                let resolve = quote!(<#of as crate::keys::Settings>::resolve);
                let value = quote!(#given.as_ref().map(|spec| #resolve(spec, #here, #base)).transpose()?.or_else(|| #base.cloned()));
                match default {
                    None => value,
                    Some(Expr::Tuple(_)) => {
                        quote!(Some(#resolve(&#given.clone().unwrap_or_default(), #here, #base)?))
                    }
                    Some(Expr::Path(choice)) => quote!(#value.or(Some(<#of>::#choice))),
                    Some(other) => quote!(#value.or_else(|| Some(#other.into()))),
                }
            }
        };
        Ok(if is_optional {
            quote!(let #member = #value;)
        } else {
            quote!(let #member = crate::keys::given(#value, #here)?;)
        })
    }

    /// The expression for a number's value, as an option.
    fn number(
        &self,
        unit: &TokenStream,
        given: &TokenStream,
        here: &TokenStream,
        base: &TokenStream,
        all: &[Self],
    ) -> Result<TokenStream> {
        let (of, step, kind) = (self.value_type(), self.step(), quote!(<#unit as crate::keys::Number>::KIND));
        let default = match (&self.key.default, self.key.stated_default()) {
            _ if optional(&self.field.ty).is_some() => None,
            (_, Some(text)) => Some(quote!(#kind.stated(#text))),
            (Some(computed), None) => Some(quote!((#computed) as u64 * #step)),
            (None, None) => self.key.is_zero_if_omitted.then(|| quote!(0)),
        };
        let bound = |text: &String| match all.iter().find(|other| other.name == text) {
            Some(Self { member, .. }) => Ok(quote!(#member as u64)),
            None if names_key(text) => Err(Error::new(self.name.span(), format!("there is no key `{text}`"))),
            None => Ok(quote!(#kind.stated(#text))),
        };
        let (low, high) = match &self.key.range {
            Some([low, high]) => (bound(low)?, bound(high)?),
            None => (quote!(0), quote!(<#of>::MAX as u64)),
        };
        let default = some(default);
        Ok(quote! {{
            let in_steps = |value: u64| (value / #step) as #of;
            let written = #kind.between(#given.map(crate::keys::Number::get), [#low, #high], #here)?;
            written.map(in_steps).or(#base).or_else(|| #default.map(in_steps))
        }
        })
    }

    fn step(&self) -> TokenStream {
        self.key.step.as_ref().map_or_else(|| quote!(1), ToTokens::to_token_stream)
    }

    /// The call that adds the key to a written group.
    fn writer(&self) -> TokenStream {
        let (member, name, step) = (&self.member, self.name.unraw().to_string(), self.step());
        if self.key.is_negated {
            return quote!(.maybe(#name, #member.then(|| crate::keys::group::flag(false))));
        }
        let value =
            if optional(&self.field.ty).is_some() { quote!(#member.as_ref()) } else { quote!(Some(#member)) };
        let Some(unit) = self.unit() else {
            let is_default = match self.key.default.as_ref().filter(|_| self.key.omits_default) {
                Some(Expr::Path(choice)) => {
                    let of = self.value_type();
                    quote!(**value == <#of>::#choice)
                }
                Some(other) => quote!(**value == #other),
                None => quote!(false),
            };
            let node = quote!(#value.filter(|value| !(#is_default)).map(crate::keys::Settings::written));
            return if self.key.is_flattened { quote!(.and(#node)) } else { quote!(.maybe(#name, #node)) };
        };
        let kind = quote!(<#unit as crate::keys::Number>::KIND);
        let omitted = match self.key.stated_default().filter(|_| self.key.omits_default) {
            Some(text) => Some(quote!(#kind.stated(#text))),
            None => self.key.is_zero_if_omitted.then(|| quote!(0)),
        };
        let omitted = some(omitted);
        quote!(.number(#name, #kind, #value.map(|value| (*value as u64).saturating_mul(#step)), #omitted))
    }
}
