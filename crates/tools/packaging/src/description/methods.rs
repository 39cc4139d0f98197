//! Converts the enums from `methods!` into call and query descriptions.
//!
//! The CLI rejects calls that do not match the description, so anything that cannot be determined for certain is
//! omitted.

use super::{attributes::Attributes, types};
use serde::{Serialize, Serializer};
use serde_json::{Value, json};
use syn::{Data, DeriveInput, Field, Fields, Variant, ext::IdentExt as _};

/// The version of the format.
const FORMAT: u32 = 1;

/// A contract's calls and queries.
#[derive(Serialize)]
pub(super) struct Described {
    format: u32,
    calls: Vec<Method>,
    queries: Vec<Method>,
}

#[derive(Clone, Serialize)]
struct Method {
    name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    about: Option<String>,
    args: Args,
}

/// The schema of the arguments.
#[derive(Clone, Serialize)]
#[serde(untagged)]
enum Args {
    Named(Named),
    Other(Value),
}

/// The schema of an object. Its fields keep their order.
#[derive(Clone, Serialize)]
#[serde(rename_all = "camelCase")]
struct Named {
    r#type: &'static str,
    additional_properties: bool,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    required: Vec<String>,
    #[serde(serialize_with = "in_order")]
    properties: Vec<(String, Value)>,
}

fn in_order<S: Serializer>(fields: &[(String, Value)], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_map(fields.iter().map(|(name, schema)| (name, schema)))
}

impl Described {
    /// Parses the call and query enums, separated by a zero byte. Returns `None` unless `methods!` generated both.
    pub(super) fn read(source: &str) -> Result<Option<Self>, String> {
        match source.split_once('\0') {
            Some((calls, queries)) if !calls.is_empty() && !queries.is_empty() => {
                let calls = methods(calls)?;
                let queries = methods(queries)?;
                Ok(Some(Self { format: FORMAT, calls, queries }))
            }
            _ => Ok(None),
        }
    }

    pub(super) fn json(&self) -> Option<Vec<u8>> {
        serde_json::to_vec(self).ok()
    }
}

fn methods(source: &str) -> Result<Vec<Method>, String> {
    let input: DeriveInput = syn::parse_str(source).map_err(|error| error.to_string())?;
    let Data::Enum(data) = &input.data else { return Err("its messages are not an enum".into()) };
    for (name, _) in Attributes::read(&input.attrs)?.serde {
        if !["bound", "expecting", "rename"].contains(&name.as_str()) {
            return Err(format!("the enum `{}` has #[serde({name})]", input.ident));
        }
    }
    Ok(data.variants.iter().map(method).collect::<Result<Vec<_>, _>>()?.concat())
}

/// One method for each name of `variant`. Empty if serde skips the variant.
fn method(variant: &Variant) -> Result<Vec<Method>, String> {
    let attributes = Attributes::read(&variant.attrs)?;
    let refused = |what: &str| Err(format!("the variant `{}` has #[{what}]", variant.ident));
    if attributes.is_conditional {
        return refused("cfg");
    }
    let mut names = vec![snake_case(&variant.ident.unraw().to_string())];
    let mut args = None;
    for (name, value) in attributes.serde {
        match (name.as_str(), value) {
            ("rename", Some(name)) => names[0] = name,
            ("rename", None) | ("skip_serializing" | "serialize_with" | "bound" | "borrow", _) => {}
            ("alias", Some(name)) => names.push(name),
            ("skip" | "skip_deserializing", _) => return Ok(Vec::new()),
            ("rename_all" | "with" | "deserialize_with", _) => args = Some(anything()),
            (name, _) => return refused(&format!("serde({name})")),
        }
    }
    let args = args.map_or_else(|| args_of(&variant.fields), Ok)?;
    let about = attributes.about;
    let method = |name| Method { name, about: about.clone(), args: args.clone() };
    Ok(names.into_iter().map(method).collect())
}

fn anything() -> Args {
    Args::Other(json!({}))
}

fn args_of(fields: &Fields) -> Result<Args, String> {
    let all: Vec<&Field> = fields.iter().collect();
    Ok(match (fields, all.as_slice()) {
        (Fields::Unit | Fields::Named(_), _) => named(&all)?,
        _ if all.iter().any(|field| !field.attrs.is_empty()) => anything(),
        (_, [only]) => Args::Other(types::schema(&only.ty)),
        _ => Args::Other(types::tuple_of(all.iter().map(|field| &field.ty))),
    })
}

fn named(fields: &[&Field]) -> Result<Args, String> {
    let mut required = Vec::new();
    let mut properties = Vec::new();
    for field in fields {
        let attributes = Attributes::read(&field.attrs)?;
        let own = field.ident.as_ref().map(|name| name.unraw().to_string()).unwrap_or_default();
        let mut schema = types::schema(&field.ty);
        let mut names = vec![own];
        let mut is_optional = types::is_option(&schema);
        let mut is_skipped = false;
        let mut default = is_optional.then_some(Value::Null);
        if attributes.is_conditional {
            return Ok(anything());
        }
        for (name, value) in attributes.serde {
            match (name.as_str(), value) {
                ("default", None) => (is_optional, default) = (true, types::default(&schema)),
                // The default comes from a function, so its value cannot be read from the source.
                ("default", Some(_)) => (is_optional, default) = (true, None),
                ("rename", Some(name)) => names[0] = name,
                ("alias", Some(name)) => names.push(name),
                ("skip" | "skip_deserializing", _) => is_skipped = true,
                ("rename", None)
                | ("skip_serializing" | "skip_serializing_if" | "serialize_with", _)
                | ("bound" | "borrow", _) => {}
                _ => return Ok(anything()),
            }
        }
        if is_skipped {
            continue;
        }
        if let Some(default) = default {
            schema["default"] = default;
        }
        if let Some(about) = attributes.about {
            schema["description"] = about.into();
        }
        // A field with aliases is accepted under any of its names, so no single name is required.
        if !is_optional && names.len() == 1 {
            required.extend(names.first().cloned());
        }
        properties.extend(names.into_iter().map(|name| (name, schema.clone())));
    }
    Ok(Args::Named(Named { r#type: "object", additional_properties: false, required, properties }))
}

/// Converts a variant name as `rename_all = "snake_case"` does: `ByTag` becomes `by_tag`.
fn snake_case(variant: &str) -> String {
    let mut name = String::new();
    for (at, letter) in variant.char_indices() {
        if at > 0 && letter.is_uppercase() {
            name.push('_');
        }
        name.push(letter.to_ascii_lowercase());
    }
    name
}
