//! Reads `#[key(..)]` and doc comments, and writes a key's help.

use syn::ext::IdentExt;
use syn::parse::ParseStream;
use syn::{
    Attribute, Error, Expr, ExprLit, GenericArgument, Ident, Lit, LitInt, LitStr, Meta, PathArguments,
    Result, Token, Type,
};

/// The arguments of `#[key(..)]`.
#[derive(Default)]
pub struct Key {
    /// The nested group that holds the key, as `disk` in `disk.latency: Duration`.
    pub group: Option<Ident>,
    pub name: Option<Ident>,
    /// The type in which the key is written.
    pub written_as: Option<Type>,
    pub default: Option<Expr>,
    pub range: Option<[String; 2]>,
    /// The field counts in units of this many of the key's smallest.
    pub step: Option<LitInt>,
    /// The text is an expression whose value has this unit.
    pub formula: Option<Type>,
    /// The group whose values these flattened keys change.
    pub overrides: Option<LitStr>,
    pub is_required: bool,
    pub is_flattened: bool,
    pub is_zero_if_omitted: bool,
    pub omits_default: bool,
    pub writes_none: bool,
    pub is_negated: bool,
    /// `Settings` checks the range while it resolves the key, so reading does not.
    pub is_resolved: bool,
}

impl Key {
    /// The attribute among those of a field, if it has one.
    pub fn of(attributes: &[Attribute]) -> Result<Option<Self>> {
        let attribute = attributes.iter().find(|attribute| attribute.path().is_ident("key"));
        let parse = |attribute: &Attribute| match attribute.meta {
            Meta::Path(_) => Ok(Self::default()),
            _ => attribute.parse_args_with(Self::parse),
        };
        attribute.map(parse).transpose()
    }

    fn parse(input: ParseStream<'_>) -> Result<Self> {
        let mut key = Self::default();
        while !input.is_empty() {
            let mut word = Ident::parse_any(input)?;
            if input.parse::<Option<Token![.]>>()?.is_some() {
                key.group = Some(std::mem::replace(&mut word, Ident::parse_any(input)?));
            }
            if input.parse::<Option<Token![:]>>()?.is_some() {
                (key.name, key.written_as) = (Some(word), Some(input.parse()?));
            } else {
                input.parse::<Option<Token![=]>>()?;
                match word.to_string().as_str() {
                    "default" => key.default = Some(input.parse()?),
                    "range" => key.range = Some(range(&input.parse()?)?),
                    "step" => key.step = Some(input.parse()?),
                    "formula" => key.formula = Some(input.parse()?),
                    "write_none" => key.writes_none = true,
                    "negated" => key.is_negated = true,
                    "resolved" => key.is_resolved = true,
                    "overrides" => key.overrides = Some(input.parse()?),
                    "required" => key.is_required = true,
                    "flatten" => key.is_flattened = true,
                    "or_zero" => key.is_zero_if_omitted = true,
                    "omit_default" => key.omits_default = true,
                    _ => return Err(Error::new(word.span(), "this is not an argument of `key`")),
                }
            }
            input.parse::<Option<Token![,]>>()?;
        }
        Ok(key)
    }

    /// The default as a scenario writes it, unless it is computed.
    pub fn stated_default(&self) -> Option<String> {
        match self.default.as_ref()? {
            Expr::Lit(ExprLit { lit: Lit::Str(text), .. }) => Some(format!("\"{}\"", text.value())),
            Expr::Lit(ExprLit { lit: Lit::Int(number), .. }) => Some(number.to_string()),
            Expr::Lit(ExprLit { lit: Lit::Float(number), .. }) => Some(number.to_string()),
            Expr::Lit(ExprLit { lit: Lit::Bool(flag), .. }) => Some(flag.value.to_string()),
            Expr::Path(choice) => choice.path.get_ident().map(Ident::to_string),
            _ => None,
        }
    }

    /// The doc comment with the range and the default, each unless the comment states it in its own words.
    pub fn help(&self, attributes: &[Attribute]) -> String {
        let comment = comment(attributes);
        let (meaning, default) = comment.split_at(comment.find("Default:").unwrap_or(comment.len()));
        let mut sentences = vec![meaning.trim().to_owned()];
        if let Some([low, high]) = self.range.as_ref().filter(|_| !meaning.contains("Allowed:")) {
            sentences.push(format!("Allowed: {} to {}.", in_words(low), in_words(high)));
        }
        match self.stated_default() {
            _ if !default.is_empty() => sentences.push(default.to_owned()),
            Some(value) => sentences.push(format!("Default: {}.", with_commas(&value))),
            None => {}
        }
        sentences.join(" ")
    }
}

fn range(text: &LitStr) -> Result<[String; 2]> {
    let value = text.value();
    let (low, high) = value.split_once("..=").ok_or_else(|| Error::new(text.span(), "write `LOW..=HIGH`"))?;
    Ok([low.to_owned(), high.to_owned()])
}

/// Whether the end of a range is the name of another key instead of a value.
pub fn names_key(bound: &str) -> bool {
    bound.starts_with(char::is_alphabetic)
}

fn in_words(bound: &str) -> String {
    if names_key(bound) { format!("`{bound}`") } else { with_commas(bound) }
}

fn with_commas(value: &str) -> String {
    if value.starts_with(char::is_numeric) { value.replace('_', ",") } else { value.to_owned() }
}

/// A doc comment on one line.
pub fn comment(attributes: &[Attribute]) -> String {
    let line = |attribute: &Attribute| match &attribute.meta {
        Meta::NameValue(doc) if doc.path.is_ident("doc") => match &doc.value {
            Expr::Lit(ExprLit { lit: Lit::Str(text), .. }) => Some(text.value().trim().to_owned()),
            _ => None,
        },
        _ => None,
    };
    attributes.iter().filter_map(line).collect::<Vec<_>>().join(" ")
}

/// `T`, if the type is `Option<T>`.
pub fn optional(of: &Type) -> Option<&Type> {
    let Type::Path(path) = of else { return None };
    let last = path.path.segments.last().filter(|segment| segment.ident == "Option")?;
    let PathArguments::AngleBracketed(arguments) = &last.arguments else { return None };
    if let GenericArgument::Type(inner) = arguments.args.first()? { Some(inner) } else { None }
}

/// Whether a type has one of these names.
pub fn is_named(of: &Type, names: &[&str]) -> bool {
    let Type::Path(path) = of else { return false };
    path.path.segments.last().is_some_and(|segment| names.iter().any(|name| segment.ident == name))
}

/// Whether a type is one in which numbers are written.
pub fn is_number(of: &Type) -> bool {
    is_named(
        of,
        &["u64", "Duration", "BitRate", "Size", "GasAmount", "TxRate", "Price", "Factor", "Share", "Real"],
    )
}
