//! What is left to do.

use althing_sdk::{
    Contract, Error, Reply, Result, contract, ensure, methods, people, reply,
    serde_json::json,
    tables::{Declaration, Range, Table},
};
use serde::{Deserialize, Serialize};

const ITEMS_MAX: u32 = 100;
const TEXT_CHARS_MAX: usize = 200;

#[derive(Serialize, Deserialize)]
struct Item {
    id: u32,
    text: String,
    by: String,
}

const ITEMS: Table<Item> =
    Table::new("items", &["id"]).columns(&[("id", "integer"), ("text", "text"), ("by", "text")]);

methods! {
    enum Call {
        /// Adds an item, and gives its id.
        Add { text: String },
        /// Takes an item off the list.
        Finish { id: u32 },
    }
}

methods! {
    enum Query {
        /// What is left to do.
        Open {},
    }
}

struct List;

impl Contract for List {
    type Call = Call;
    type Query = Query;
    const TABLES: &'static [Declaration] = &[ITEMS.declaration()];

    fn apply(call: Call) -> Result<Reply> {
        match call {
            Call::Add { text } => reply(add(&text)?),
            Call::Finish { id } => reply(ITEMS.delete(id)?),
        }
    }

    fn query(Query::Open {}: Query) -> Result<Reply> {
        reply(open()?)
    }
}

contract!(List);

fn add(text: &str) -> Result<u32> {
    let chars = text.chars().count();
    ensure!((1..=TEXT_CHARS_MAX).contains(&chars), "Write 1 to {TEXT_CHARS_MAX} characters.");
    if open()?.len() >= ITEMS_MAX as usize {
        return Err(Error::new("The list is full; finish something first.").with_code("full", ()));
    }
    let by = people::caller().map_or_else(|| "a program".to_owned(), |person| person.name);
    Ok(ITEMS.insert(&json!({"text": text, "by": by}))?.id)
}

fn open() -> Result<Vec<Item>> {
    Ok(ITEMS.page(&Range::default().limit(ITEMS_MAX))?.rows)
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_sdk::testing::Realm;

    #[test]
    fn an_item_shows_who_has_added_it() {
        let mut realm = Realm::new();
        realm.sign_in("ada", "Ada", &[]);
        realm.apply::<List>("add", r#"{"text": "sweep"}"#).unwrap();
        let open = realm.query::<List>("open", "{}").unwrap();
        assert_eq!(open, json!([{"id": 1, "text": "sweep", "by": "Ada"}]));
    }
}
