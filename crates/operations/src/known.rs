//! Lenient deserialisation for output types that deny unknown fields because they double as inputs.

use serde::{Deserialize, Deserializer, Serialize, de::DeserializeOwned, de::Error as _};
use serde_json::{Map, Value};

/// Deserialises `T`, ignoring fields added by newer nodes. For use with `deserialize_with`. `T::default()` must
/// serialise every field.
///
/// # Errors
/// If a known field has the wrong type.
pub fn known_fields<'de, T, D>(deserializer: D) -> Result<T, D::Error>
where
    T: Default + Serialize + DeserializeOwned,
    D: Deserializer<'de>,
{
    let known = serde_json::to_value(T::default()).map_err(D::Error::custom)?;
    let mut fields = Map::deserialize(deserializer)?;
    fields.retain(|name, _| known.get(name).is_some());
    T::deserialize(Value::Object(fields)).map_err(D::Error::custom)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[derive(Default, Serialize, Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Strict {
        days: Option<u32>,
    }

    #[test]
    fn a_new_field_is_ignored_and_a_wrong_type_is_refused() {
        let days = |json: Value| known_fields(json).ok().map(|read: Strict| read.days);
        assert_eq!(days(json!({"days": 7, "weeks": 1})), Some(Some(7)));
        assert_eq!(days(json!({"days": "7"})), None);
    }
}
