//! Tests the tables and migration steps of the in-memory realm.
#![allow(clippy::unwrap_used)]

use althing_sdk::{
    Contract, Migrate, Reply, Result, ensure, methods, migration, reply,
    serde_json::{Value, json},
    tables::{Declaration, Range, Table},
    testing::Realm,
};

const NOTES: Table<Value> = Table::new("notes", &["id"])
    .columns(&[("id", "integer"), ("day", "integer"), ("title", "text?")])
    .indexes(&[("by_day", &["day"])])
    .unique(&[("by_title", &["title"])]);

methods! {
    enum Call {
        Add { row: Value },
    }
}

methods! {
    enum Query {
        Page { after: Option<String> },
    }
}

struct Notes;

impl Contract for Notes {
    type Call = Call;
    type Query = Query;
    const TABLES: &'static [Declaration] = &[NOTES.declaration()];

    fn apply(Call::Add { row }: Call) -> Result<Reply> {
        reply(NOTES.insert(&row)?)
    }

    fn query(Query::Page { after }: Query) -> Result<Reply> {
        reply(
            NOTES
                .page(&Range::index("by_day").from(9).below(30).reverse().after(after).limit(2))?,
        )
    }
}

impl Migrate for Notes {
    fn migrate(_: &str) -> Result<()> {
        let page = NOTES.page(&Range::default().after(migration::cursor()).limit(1))?;
        for row in page.rows {
            let day = row["day"].as_u64().unwrap();
            ensure!(day < 100, "day: is too late");
            NOTES.update(&row["id"], &json!({"day": day * 10}))?;
        }
        migration::continue_at(page.next.as_deref())
    }
}

fn add(realm: &mut Realm, row: &Value) -> Result<Value, String> {
    realm.apply::<Notes>("add", &json!({ "row": row }).to_string())
}

fn with_days(days: &[u32]) -> Realm {
    let mut realm = Realm::new();
    days.iter().for_each(|day| drop(add(&mut realm, &json!({ "day": day })).unwrap()));
    realm
}

fn column(rows: &[Value], name: &str) -> Value {
    rows.iter().map(|row| row[name].clone()).collect()
}

#[test]
fn a_range_is_paged_in_the_order_of_its_index() {
    let mut realm = with_days(&[10, 9, 30, 9]);
    let mut after = Value::Null;
    for ids in [json!([1, 4]), json!([2])] {
        let page = realm.query::<Notes>("page", &json!({ "after": after }).to_string()).unwrap();
        assert_eq!(column(page["rows"].as_array().unwrap(), "id"), ids);
        after = page["next"].clone();
    }
    assert!(after.is_null());
}

#[test]
fn a_row_that_breaks_the_declaration_is_refused() {
    let mut realm = Realm::new();
    add(&mut realm, &json!({"day": 1, "title": "a"})).unwrap();
    for (row, code) in [
        (json!({"id": 1, "day": 1}), "conflict"),
        (json!({"day": 1, "title": "a"}), "conflict"),
        (json!({"day": "1"}), "invalid"),
        (json!({"day": 1, "titel": "b"}), "invalid"),
    ] {
        add(&mut realm, &row).unwrap_err();
        assert_eq!(realm.refusal.take().unwrap().0, code, "{row}");
    }
    assert_eq!(realm.rows("notes").len(), 1);
}

#[test]
fn a_failed_step_undoes_the_steps_before_it() {
    let mut realm = with_days(&[1, 20]);
    realm.migrate::<Notes>("1").unwrap();
    assert!(realm.migrate::<Notes>("2").unwrap_err().contains("too late"));
    assert_eq!(column(&realm.rows("notes"), "day"), json!([10, 200]));
}
