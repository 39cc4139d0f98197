//! The one way to change a stored setting: name only the fields that are to change.

use crate::schema::input_schema;
use althing_protocol::{Error, Hash, Result};
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{
    Deserialize, Deserializer, Serialize,
    de::{DeserializeOwned, Error as _},
};
use serde_json::{Map, Value};
use std::{borrow::Cow, fmt::Display, marker::PhantomData};

/// Marks the schema of a [`Patch`], in which an omitted field differs from one with its default value.
pub(crate) const PARTIAL: &str = "x-partial";

/// Some fields of the setting `T`.
#[derive(Clone, Debug, Serialize)]
#[serde(transparent, bound = "")]
pub struct Patch<T> {
    fields: Map<String, Value>,
    #[serde(skip)]
    setting: PhantomData<fn() -> T>,
}

/// A change of the setting `T`. Omitted fields keep their values, and `null` clears an optional one.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(bound(serialize = "", deserialize = "T: JsonSchema"))]
#[schemars(inline, bound = "T: JsonSchema")]
pub struct Edit<T> {
    /// The fields to change.
    #[serde(flatten)]
    pub patch: Patch<T>,
    /// Start afresh. Otherwise, omitted fields keep their values.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub replace: bool,
    /// Refuse the change unless the setting still has this revision. Empty if it must not exist yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<String>,
}

/// Identifies the values of a setting, so that a later [`Edit`] can tell whether somebody else has changed them.
pub fn revision(setting: &impl Serialize) -> String {
    let json = serde_json::to_vec(setting).unwrap_or_default();
    format!("{:.16}", Hash::of(&json).to_string())
}

/// The error for a change that another one has overtaken.
pub fn overtaken(subject: impl Display) -> Error {
    Error::conflict(format!(
        "{subject}: somebody has changed it in the meantime; look at it again, and repeat your change"
    ))
}

impl<T> Patch<T> {
    /// Adds the field `name`, unless `value` is `None`.
    #[must_use]
    pub fn with(mut self, name: &str, value: Option<impl Serialize>) -> Self {
        self.fields.extend(value.map(|value| (name.to_owned(), serde_json::json!(value))));
        self
    }

    /// The value that the field `name` is to get.
    pub fn get(&self, name: &str) -> Option<&Value> {
        self.fields.get(name)
    }

    /// Whether the patch has the field `name`.
    pub fn names(&self, name: &str) -> bool {
        self.fields.contains_key(name)
    }

    /// Whether the patch has no field.
    pub fn is_empty(&self) -> bool {
        self.fields.is_empty()
    }
}

impl<T: Serialize> Patch<T> {
    /// The fields `names` of `setting`.
    pub fn part_of<'a>(setting: &T, names: impl IntoIterator<Item = &'a str>) -> Self {
        let all = serde_json::json!(setting);
        names.into_iter().fold(Self::default(), |patch, name| patch.with(name, Some(&all[name])))
    }
}

impl<T: Serialize + DeserializeOwned> Patch<T> {
    /// Lays the fields over `base`. Without a base, the other fields get their defaults.
    ///
    /// # Errors
    /// `invalid` if a field is missing or has the wrong type. The message begins with `subject`.
    pub fn over(&self, subject: impl Display, base: Option<&T>) -> Result<T> {
        let mut fields = base.map(fields_of).unwrap_or_default();
        fields.extend(self.fields.clone());
        T::deserialize(Value::Object(fields))
            .map_err(|error| Error::invalid(format!("{subject}: {error}")))
    }
}

fn fields_of(setting: &impl Serialize) -> Map<String, Value> {
    match serde_json::to_value(setting) {
        Ok(Value::Object(fields)) => fields,
        _ => Map::new(),
    }
}

impl<T> Edit<T> {
    /// Changes the fields of `patch`, whatever the revision.
    pub fn new(patch: Patch<T>, replace: bool) -> Self {
        Self { patch, replace, revision: None }
    }
}

impl<T: Serialize> Edit<T> {
    /// Replaces whatever is stored with `setting`.
    pub fn whole(setting: &T) -> Self {
        Self::new(Patch { fields: fields_of(setting), setting: PhantomData }, true)
    }

    /// Checks that `stored` is what the author of this change saw.
    ///
    /// # Errors
    /// `conflict`, with a message that begins with `subject`.
    pub fn check_revision(&self, subject: impl Display, stored: Option<&T>) -> Result<()> {
        match (self.revision.as_deref(), stored) {
            (None, _) | (Some(""), None) => Ok(()),
            (Some(""), Some(_)) => {
                Err(Error::conflict(format!("{subject}: exists already; choose another name")))
            }
            (Some(seen), Some(stored)) if seen == revision(stored) => Ok(()),
            (Some(_), _) => Err(overtaken(subject)),
        }
    }
}

impl<T: Serialize + DeserializeOwned> Edit<T> {
    /// Returns what the setting `stored` becomes. The caller must write it only if `stored` is still current.
    ///
    /// # Errors
    /// Those of [`Self::check_revision`] and [`Patch::over`].
    pub fn apply(&self, subject: impl Display, stored: Option<&T>) -> Result<T> {
        self.check_revision(&subject, stored)?;
        self.patch.over(subject, stored.filter(|_| !self.replace))
    }
}

impl<T> Default for Patch<T> {
    fn default() -> Self {
        Self { fields: Map::new(), setting: PhantomData }
    }
}

impl<T> Default for Edit<T> {
    fn default() -> Self {
        Self::new(Patch::default(), false)
    }
}

impl<'de, T: JsonSchema> Deserialize<'de> for Patch<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let fields = Map::deserialize(deserializer)?;
        let schema = input_schema::<T>();
        let known = &schema.as_value()["properties"];
        match fields.keys().find(|name| known.get(name).is_none()) {
            Some(name) => Err(D::Error::custom(format!("unknown field `{name}`"))),
            None => Ok(Self { fields, setting: PhantomData }),
        }
    }
}

impl<T: JsonSchema> JsonSchema for Patch<T> {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        format!("{}Patch", T::schema_name()).into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let mut schema = T::json_schema(generator);
        schema.remove("required");
        schema.remove("description");
        schema.insert("additionalProperties".into(), false.into());
        schema.insert(PARTIAL.into(), true.into());
        // A client that filled in these defaults would reset the fields.
        let fields = schema.get_mut("properties").and_then(Value::as_object_mut);
        for field in fields.into_iter().flat_map(Map::values_mut).filter_map(Value::as_object_mut) {
            field.remove("default");
        }
        schema
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Op;
    use althing_protocol::Kind;
    use serde_json::json;

    #[derive(Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
    struct Alarm {
        series: String,
        above: Option<i64>,
        #[serde(default)]
        webhooks: Vec<String>,
    }

    fn stored() -> Alarm {
        Alarm { series: "freezer".into(), above: Some(-15), webhooks: vec!["phone".into()] }
    }

    fn apply(edit: Value, stored: Option<&Alarm>) -> Result<Alarm> {
        serde_json::from_value::<Edit<Alarm>>(edit).unwrap().apply("alarm a", stored)
    }

    #[test]
    fn a_change_touches_only_the_fields_that_it_names() {
        let changed = |edit| apply(edit, Some(&stored())).unwrap();
        assert_eq!(changed(json!({"above": -12})), Alarm { above: Some(-12), ..stored() });
        assert_eq!(changed(json!({"above": null})), Alarm { above: None, ..stored() });
        let afresh = changed(json!({"series": "freezer", "replace": true}));
        assert_eq!((afresh.above, afresh.webhooks.len()), (None, 0));
    }

    #[test]
    fn a_new_setting_needs_its_required_fields_and_knows_no_others() {
        let missing = apply(json!({"above": 1}), None).unwrap_err();
        assert_eq!(missing.message, "alarm a: missing field `series`");
        let unknown = serde_json::from_value::<Edit<Alarm>>(json!({"abov": 1})).unwrap_err();
        assert_eq!(unknown.to_string(), "unknown field `abov`");
    }

    #[test]
    fn a_change_based_on_another_revision_is_refused() {
        let seen = json!({"above": 0, "revision": revision(&stored())});
        let first = apply(seen.clone(), Some(&stored())).unwrap();
        assert_eq!(apply(seen.clone(), Some(&first)).unwrap_err().kind, Kind::Conflict);
        assert_eq!(apply(seen, None).unwrap_err().kind, Kind::Conflict);

        let new = json!({"series": "fridge", "revision": ""});
        assert!(apply(new.clone(), None).is_ok());
        assert!(apply(new, Some(&stored())).unwrap_err().message.contains("exists already"));
    }

    #[test]
    fn encoding_keeps_the_fields_that_are_cleared() {
        let fields = json!({"above": null, "webhooks": []});
        let edit: Edit<Alarm> = serde_json::from_value(fields.clone()).unwrap();
        assert_eq!(Op::<_, ()>::new("action:alarm.set.v1").encode(&edit).unwrap(), fields);
    }
}
