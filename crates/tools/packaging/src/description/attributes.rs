//! The attributes of enums, variants and fields.

use syn::{
    Attribute, Expr, ExprLit, Lit, LitStr, Meta, Token, meta::ParseNestedMeta, token::Paren,
};

/// The attributes of an item that matter to its description.
#[derive(Default)]
pub(super) struct Attributes {
    /// The doc comment, with each paragraph joined into one line.
    pub(super) about: Option<String>,
    /// Whether the item or its attributes are conditionally compiled.
    pub(super) is_conditional: bool,
    /// The `serde` attributes: their names, and their string values.
    pub(super) serde: Vec<(String, Option<String>)>,
}

impl Attributes {
    pub(super) fn read(attributes: &[Attribute]) -> Result<Self, String> {
        let mut read = Self::default();
        let mut lines = Vec::new();
        for attribute in attributes {
            let path = attribute.path();
            if path.is_ident("doc") {
                lines.extend(documentation(&attribute.meta));
            } else if path.is_ident("cfg") || path.is_ident("cfg_attr") {
                read.is_conditional = true;
            } else if path.is_ident("serde") {
                let add = |meta: ParseNestedMeta<'_>| {
                    let name = meta.path.get_ident().map(ToString::to_string).unwrap_or_default();
                    read.serde.push((name, value(&meta)?));
                    Ok(())
                };
                attribute.parse_nested_meta(add).map_err(|error| error.to_string())?;
            }
        }
        read.about = folded(&lines.join("\n"));
        Ok(read)
    }
}

/// Parses the value of `= "text"`, or the second value of `(serialize = "a", deserialize = "b")`.
fn value(meta: &ParseNestedMeta<'_>) -> syn::Result<Option<String>> {
    if meta.input.peek(Token![=]) {
        return Ok(Some(meta.value()?.parse::<LitStr>()?.value()));
    }
    let mut found = None;
    if meta.input.peek(Paren) {
        meta.parse_nested_meta(|inner| {
            let text = value(&inner)?;
            if inner.path.is_ident("deserialize") {
                found = text;
            }
            Ok(())
        })?;
    }
    Ok(found)
}

fn documentation(meta: &Meta) -> Option<String> {
    match &meta.require_name_value().ok()?.value {
        Expr::Lit(ExprLit { lit: Lit::Str(text), .. }) => Some(text.value()),
        _ => None,
    }
}

/// Joins each paragraph into one line, with blank lines between paragraphs.
fn folded(text: &str) -> Option<String> {
    let lines: Vec<&str> = text.lines().map(str::trim).collect();
    let paragraphs = lines.split(|line| line.is_empty()).filter(|lines| !lines.is_empty());
    let text = paragraphs.map(|lines| lines.join(" ")).collect::<Vec<_>>().join("\n\n");
    (!text.is_empty()).then_some(text)
}
