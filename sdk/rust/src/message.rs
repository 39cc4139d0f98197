//! Decodes method calls and encodes replies.

use crate::{Error, Result};
use serde::{
    Serialize,
    de::{
        DeserializeOwned, DeserializeSeed, Deserializer, EnumAccess, IntoDeserializer,
        VariantAccess, Visitor, value::StrDeserializer,
    },
    forward_to_deserialize_any,
};

/// A call's return value, usually JSON created by [`reply`].
#[derive(Debug)]
pub struct Reply(Vec<u8>);

impl Reply {
    /// A non-JSON reply. Callers must know its format.
    pub fn raw(bytes: impl Into<Vec<u8>>) -> Self {
        Self(bytes.into())
    }

    /// Returns the encoded reply.
    pub fn into_bytes(self) -> Vec<u8> {
        self.0
    }
}

/// Serialises `value` as a JSON reply. `reply(())` produces `null`.
///
/// # Errors
/// If `value` cannot be serialised as JSON, such as a map with non-string keys.
pub fn reply(value: impl Serialize) -> Result<Reply> {
    serde_json::to_vec(&value).map(Reply).map_err(|error| Error::new(format!("reply: {error}")))
}

/// Deserialises `args` into the variant of `T` named `method`. Empty `args` are treated as `{}`.
pub(crate) fn decode<T: DeserializeOwned>(method: &str, args: &[u8]) -> Result<T> {
    T::deserialize(Message { method, args }).map_err(|error| {
        let text = error.to_string();
        match text.strip_prefix("unknown variant ") {
            Some(rest) if error.classify() == serde_json::error::Category::Data => {
                let rest = rest.replacen(", expected", "; there is", 1);
                Error::bad_arguments(format!("unknown method {rest}"))
            }
            _ => Error::bad_arguments(format!("args of {method}: {text}")),
        }
    })
}

/// Presents a method and its arguments to serde as an enum.
#[derive(Clone, Copy)]
struct Message<'a> {
    method: &'a str,
    args: &'a [u8],
}

impl<'a> Message<'a> {
    /// Parses the arguments, rejecting trailing data.
    fn read<T>(
        self,
        read: impl FnOnce(
            &mut serde_json::Deserializer<serde_json::de::SliceRead<'a>>,
        ) -> serde_json::Result<T>,
    ) -> serde_json::Result<T> {
        let args = if self.args.is_empty() { b"{}" } else { self.args };
        let mut json = serde_json::Deserializer::from_slice(args);
        let value = read(&mut json)?;
        json.end()?;
        Ok(value)
    }
}

impl<'de> Deserializer<'de> for Message<'de> {
    type Error = serde_json::Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> serde_json::Result<V::Value> {
        visitor.visit_enum(self)
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf option
        unit unit_struct newtype_struct seq tuple tuple_struct map struct enum identifier
        ignored_any
    }
}

impl<'de> EnumAccess<'de> for Message<'de> {
    type Error = serde_json::Error;
    type Variant = Self;

    fn variant_seed<V: DeserializeSeed<'de>>(
        self,
        seed: V,
    ) -> serde_json::Result<(V::Value, Self)> {
        let name: StrDeserializer<'_, Self::Error> = self.method.into_deserializer();
        Ok((seed.deserialize(name)?, self))
    }
}

/// The empty arguments of a method that takes none.
#[derive(serde::Deserialize)]
#[serde(deny_unknown_fields)]
struct NoArgs {}

impl<'de> VariantAccess<'de> for Message<'de> {
    type Error = serde_json::Error;

    fn unit_variant(self) -> serde_json::Result<()> {
        self.read(|json| <Option<NoArgs> as serde::Deserialize>::deserialize(json)).map(drop)
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(
        self,
        seed: T,
    ) -> serde_json::Result<T::Value> {
        self.read(|json| seed.deserialize(json))
    }

    fn tuple_variant<V: Visitor<'de>>(
        self,
        len: usize,
        visitor: V,
    ) -> serde_json::Result<V::Value> {
        self.read(|json| json.deserialize_tuple(len, visitor))
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> serde_json::Result<V::Value> {
        self.read(|json| json.deserialize_struct("args", fields, visitor))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[derive(Debug, PartialEq, serde::Deserialize)]
    #[serde(rename_all = "snake_case", deny_unknown_fields)]
    enum Call {
        Reset,
        Increment {
            #[serde(default)]
            by: u64,
        },
        Say(String),
        Pair(u8, u8),
    }

    fn of(method: &str, args: &str) -> Result<Call, String> {
        decode(method, args.as_bytes()).map_err(Error::into_text)
    }

    #[test]
    fn all_variant_kinds_are_decoded() {
        for none in ["", "{}", "null"] {
            assert_eq!(of("reset", none), Ok(Call::Reset), "{none}");
        }
        assert_eq!(of("increment", ""), Ok(Call::Increment { by: 0 }));
        assert_eq!(of("increment", r#"{"by":2}"#), Ok(Call::Increment { by: 2 }));
        assert_eq!(of("say", r#""hi""#), Ok(Call::Say("hi".into())));
        assert_eq!(of("pair", "[1,2]"), Ok(Call::Pair(1, 2)));
    }

    #[test]
    fn errors_identify_the_invalid_method_or_argument() {
        let error = of("incremant", "{}").unwrap_err();
        assert!(
            error.starts_with("unknown method `incremant`; there is one of `reset`"),
            "{error}"
        );
        let error = of("increment", r#"{"by":2,"of":3}"#).unwrap_err();
        assert!(
            error.starts_with("args of increment: unknown field `of`, expected `by`"),
            "{error}"
        );
        assert!(of("reset", r#"{"by":2}"#).unwrap_err().contains("unknown field `by`"));
        assert!(of("increment", r#"{"by":-1}"#).unwrap_err().contains("invalid value"));
        assert!(of("increment", r#"{"by":1} x"#).unwrap_err().contains("trailing characters"));
    }
}
