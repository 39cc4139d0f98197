mod probes;

use althing_sdk::{Actor, Result, actor, data};

data! {
    pub struct State {
        pub answer: String,
        pub entries: Vec<String>,
    }
}

pub struct Probes;

impl Actor for Probes {
    type Message = String;
    type State = State;

    fn init() -> State {
        State { answer: String::new(), entries: Vec::new() }
    }

    fn handle(probe: String, State { mut entries, .. }: State) -> Result<State> {
        let answer = probes::play(&probe, || {
            if entries.is_empty() {
                entries = probes::page();
            }
            entries.clone()
        });
        Ok(State { answer, entries })
    }
}

actor!(Probes);
