//! An operation's typed output, paired with the raw JSON response.

use serde::{Deserialize, Deserializer, Serialize, Serializer, de, de::DeserializeOwned};
use serde_json::Value;
use std::ops::Deref;

/// An output of type `T`, paired with the raw JSON response.
///
/// A command reads the fields of `T`. `--json` prints the JSON, so a script also gets the fields
/// of a newer node.
#[derive(Clone, Debug)]
pub(crate) struct Answer<T> {
    pub output: T,
    pub json: Value,
}

impl<T> Deref for Answer<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.output
    }
}

impl<T> Serialize for Answer<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.json.serialize(serializer)
    }
}

impl<'de, T: DeserializeOwned> Deserialize<'de> for Answer<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let json = Value::deserialize(deserializer)?;
        Ok(Self { output: T::deserialize(&json).map_err(de::Error::custom)?, json })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_node::outputs::programs::Image;
    use althing_operations::{Op, actor::ShownSender, sys::CallOutput};
    use althing_protocol::Result;
    use serde_json::json;

    fn read<T: DeserializeOwned>(json: Value) -> Result<T> {
        Op::<(), T>::new("").decode(&json)
    }

    #[test]
    fn extra_fields_from_a_newer_node_are_accepted() {
        let json =
            json!({"image": "ab", "kind": "job", "version": "2", "staged_index": 7, "new": 1});
        let image: Answer<Image> = read(json.clone()).unwrap();
        assert_eq!(image.manifest.version, "2");
        assert_eq!(json!(image), json);
        assert_eq!(read(json!({"kind": "job", "job": 1})), Ok(ShownSender::Unknown));
    }

    #[test]
    fn null_is_a_valid_guest_output() {
        let json = json!({"output": null, "fuel": 1, "index": 2, "events": []});
        assert_eq!(read::<CallOutput>(json).unwrap().output, Some(Value::Null));
    }
}
