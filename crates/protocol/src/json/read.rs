//! Parses JSON, rejecting input that parsers could interpret differently.

use super::{
    numbers::{self, Integers},
    write::by_units,
};
use crate::{Error, Result};
use serde::de::{DeserializeSeed, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::{Number, Value};
use std::{borrow::Cow, cell::Cell, cmp::Ordering, fmt};

/// A parsed value. Strings without escapes borrow from the input. There are no maps, because building them takes longer
/// than parsing.
pub(super) enum Form<'a> {
    Null,
    Bool(bool),
    Number(Number),
    Text(Cow<'a, str>),
    List(Vec<Self>),
    /// Object fields, in canonical order.
    Fields(Vec<Field<'a>>),
}

type Field<'a> = (Cow<'a, str>, Form<'a>);

impl From<Form<'_>> for Value {
    fn from(form: Form<'_>) -> Self {
        match form {
            Form::Null => Self::Null,
            Form::Bool(value) => Self::Bool(value),
            Form::Number(number) => Self::Number(number),
            Form::Text(text) => Self::String(text.into_owned()),
            Form::List(items) => items.into_iter().map(Self::from).collect(),
            Form::Fields(fields) => {
                fields.into_iter().map(|(key, value)| (key, Self::from(value))).collect()
            }
        }
    }
}

/// Parses `text`, enforcing the depth and integer limits.
pub(super) fn strict<'a>(
    what: &str,
    text: &'a [u8],
    depth_max: usize,
    integers: Integers,
) -> Result<Form<'a>> {
    let state =
        ReadState { depth_max, integers, has_unsure: Cell::new(false), reason: Cell::new(None) };
    let mut reader = serde_json::Deserializer::from_slice(text);
    let read = Strict { depth: 0, state: &state }
        .deserialize(&mut reader)
        .and_then(|form| reader.end().map(|()| form));
    if read.is_err() || state.has_unsure.get() {
        numbers::check(what, text, integers)?;
    }
    // Use our own wording: serde_json's messages vary by version, and this error is stored in outcomes.
    read.map_err(|e| {
        let reason = state.reason.take().unwrap_or_else(|| match e.is_eof() {
            true => "ends too early to be JSON".to_owned(),
            false if is_json(text) => "has half of a surrogate pair".to_owned(),
            false => "is no JSON".to_owned(),
        });
        Error::invalid(format!("{what}: {reason}"))
    })
}

/// Whether `text` matches the JSON grammar, which does not check surrogates.
fn is_json(text: &[u8]) -> bool {
    std::str::from_utf8(text).is_ok_and(|text| serde_json::from_str::<IgnoredAny>(text).is_ok())
}

/// Options and mutable state for one parse.
struct ReadState {
    depth_max: usize,
    integers: Integers,
    /// Whether some number can only be validated by checking its original digits.
    has_unsure: Cell<bool>,
    /// The error message, if our visitor rejected the input.
    reason: Cell<Option<String>>,
}

#[derive(Clone, Copy)]
struct Strict<'t> {
    depth: usize,
    state: &'t ReadState,
}

impl Strict<'_> {
    fn refuse<E: serde::de::Error>(self, reason: String) -> E {
        self.state.reason.set(Some(reason));
        E::custom("refused")
    }

    fn below<E: serde::de::Error>(self) -> Result<Self, E> {
        if self.depth == self.state.depth_max {
            return Err(self.refuse(format!("has more than {} levels", self.depth)));
        }
        Ok(Self { depth: self.depth + 1, ..self })
    }

    fn number<'a>(self, is_sure: bool, number: Number) -> Form<'a> {
        if !is_sure {
            self.state.has_unsure.set(true);
        }
        Form::Number(number)
    }

    /// Sorts the fields into canonical order.
    fn fields<'a, E: serde::de::Error>(self, mut fields: Vec<Field<'a>>) -> Result<Form<'a>, E> {
        let order = |one: &Field<'_>, other: &Field<'_>| by_units(&one.0, &other.0);
        if !fields.is_sorted_by(|one, other| order(one, other) == Ordering::Less) {
            fields.sort_unstable_by(order);
            if let Some([(key, _), _]) =
                fields.array_windows().find(|[one, other]| one.0 == other.0)
            {
                let shown: String = key.chars().take(40).collect();
                return Err(self.refuse(format!("has the key {shown:?} twice")));
            }
        }
        Ok(Form::Fields(fields))
    }
}

impl<'de> DeserializeSeed<'de> for Strict<'_> {
    type Value = Form<'de>;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Form<'de>, D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Strict<'_> {
    type Value = Form<'de>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }

    fn visit_unit<E>(self) -> Result<Form<'de>, E> {
        Ok(Form::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Form<'de>, E> {
        Ok(Form::Bool(value))
    }

    fn visit_borrowed_str<E>(self, value: &'de str) -> Result<Form<'de>, E> {
        Ok(Form::Text(Cow::Borrowed(value)))
    }

    fn visit_str<E>(self, value: &str) -> Result<Form<'de>, E> {
        Ok(Form::Text(Cow::Owned(value.to_owned())))
    }

    fn visit_i64<E>(self, value: i64) -> Result<Form<'de>, E> {
        Ok(self.number(self.state.integers.take(value.unsigned_abs()), value.into()))
    }

    fn visit_u64<E>(self, value: u64) -> Result<Form<'de>, E> {
        Ok(self.number(self.state.integers.take(value), value.into()))
    }

    /// Handles fractions, and integers too large for 64 bits.
    fn visit_f64<E: serde::de::Error>(self, value: f64) -> Result<Form<'de>, E> {
        match Number::from_f64(value) {
            Some(number) => Ok(self.number(false, number)),
            None => Err(self.refuse("has a number that is not finite".to_owned())),
        }
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Form<'de>, A::Error> {
        let below = self.below()?;
        let mut list = Vec::new();
        while let Some(item) = items.next_element_seed(below)? {
            list.push(item);
        }
        Ok(Form::List(list))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut items: A) -> Result<Form<'de>, A::Error> {
        let below = self.below()?;
        let mut fields = Vec::new();
        while let Some((key, value)) = items.next_entry_seed(below, below)? {
            // Unreachable in practice, because the parser rejects non-string keys first.
            let Form::Text(key) = key else { return Err(self.refuse("is no JSON".to_owned())) };
            fields.push((key, value));
        }
        self.fields(fields)
    }
}
