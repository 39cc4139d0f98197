mod probes;

use althing_sdk::{Contract, Reply, Result, contract, db, methods, reply};

methods! {
    pub enum Call {
        Play { probe: String },
    }
}

methods! {
    pub enum Query {
        Ask { probe: String },
        Last,
    }
}

pub struct Probes;

impl Contract for Probes {
    type Call = Call;
    type Query = Query;

    fn apply(Call::Play { probe }: Call) -> Result<Reply> {
        db::put_json("last", &probe)?;
        reply(probes::play(&probe, || entries().unwrap()))
    }

    fn query(query: Query) -> Result<Reply> {
        match query {
            Query::Ask { probe } => reply(probes::play(&probe, Vec::new)),
            Query::Last => reply(db::get_json::<String>("last")?.unwrap_or_default()),
        }
    }
}

fn entries() -> Result<Vec<String>> {
    for (number, entry) in probes::page().iter().enumerate() {
        db::put_json(format!("entry/{number}"), entry)?;
    }
    db::scan("entry/").map(|pair| pair.and_then(|(key, value)| db::decode(&key, &value))).collect()
}

contract!(Probes);
