//! Randomised test for data leaks. Generates users, devices, grants and expiries, and embeds a marker in every name, value, file,
//! picture and app. It moves, deletes and destroys files, renames shared folders, reuses the names of files and people, takes snapshots and
//! truncates the log, then tries every request with every token. Paths come in both Unicode forms.
//!
//! Invariant: a marker is only returned to callers that [`Rules`] allows. `ALTHING_MODEL_SEED` sets the first seed, and
//! `ALTHING_MODEL_SECONDS` sets how long to keep trying further seeds.

mod apps;
mod check;
mod cut_off;
mod people;
mod planting;
mod sharing;
mod tidying;

use super::{
    Home,
    probe::{end_of, marker},
    rules::Rules,
};
use rand::{
    SeedableRng,
    rngs::StdRng,
    seq::{IndexedRandom, SliceRandom},
};
use serde_json::Value;
use sharing::Sharing;
use std::{
    collections::{BTreeMap, BTreeSet},
    env,
    time::Instant,
};

const SCALES: &str = "/readings/bath/scales";
const FOLDERS: [&str; 6] =
    ["/home", "/home/ann", "/home/ann/büro", "/home/anna", "/photos", SCALES];
/// Number of rounds. Each runs every kind of step in random order.
const ROUNDS: usize = 3;
const STEPS: [fn(&mut Run); 9] = [
    Run::add_person,
    Run::add_person,
    Run::give_grant,
    Run::revoke_grant,
    Run::change_role,
    Run::close,
    Run::close,
    Run::open,
    Run::end_person,
];
/// A user who has the household role for the entire run.
const ELDER: &str = "person0";
/// A person who is removed, and whose name somebody else then has.
const NAMESAKE: &str = "robin";
/// The private folder in which photos are hidden.
const HIDDEN: &str = "/photos/geschützt";
/// A folder that is never made private.
const OPEN: &str = "/attic";

/// Where a marker was planted. Indexed by marker number.
struct Planted {
    path: String,
    state: State,
    /// The previous path, if the marker is in the content of a moved file.
    moved_from: Option<String>,
    /// The people who could read the marker while it was present.
    witnesses: BTreeSet<String>,
}

impl Planted {
    fn paths(&self) -> impl Iterator<Item = &str> {
        self.moved_from.as_deref().into_iter().chain([self.path.as_str()])
    }
}

#[derive(Clone, Copy, PartialEq)]
enum State {
    Present,
    Deleted,
    Destroyed,
}

#[derive(Clone, Copy, Debug)]
enum Route {
    Command,
    S3,
    WebDav,
}

struct Run {
    home: Home,
    rules: Rules,
    random: StdRng,
    planted: Vec<Planted>,
    credentials: BTreeMap<String, Value>,
    /// Grants created by `give_grant`, with their ids.
    given: Vec<(Value, (String, &'static str))>,
    /// S3 and WebDAV credentials with access to all folders.
    drive: Value,
    /// The UUID of the current or former capsule at each path.
    ids: BTreeMap<String, Value>,
    /// The markers that the search for words has indexed.
    words: Vec<usize>,
    /// The files that are written in NFD. The model knows only their composed paths.
    from_a_mac: BTreeSet<String>,
    snapshots: Vec<String>,
    sessions: Vec<apps::Session>,
    /// The index to start reading the log from.
    after_cut: u64,
}

#[test]
fn data_is_returned_only_to_authorised_readers() {
    let number = |name| env::var(name).map_or(0, |text| text.parse::<u64>().unwrap());
    let begun = Instant::now();
    for seed in number("ALTHING_MODEL_SEED").. {
        eprintln!("seed {seed}");
        let mut run = Run::new(seed);
        let sharing = if seed % 2 == 0 { Sharing::Link } else { Sharing::Token };
        let hiding = if seed % 4 < 2 { Route::WebDav } else { Route::Command };
        run.play(sharing, hiding);
        run.check();
        if begun.elapsed().as_secs() >= number("ALTHING_MODEL_SECONDS") {
            return;
        }
    }
}

impl Run {
    fn new(seed: u64) -> Self {
        Self::in_home(Home::new(), seed)
    }

    fn in_home(home: Home, seed: u64) -> Self {
        let random = StdRng::seed_from_u64(seed);
        // The owner plants markers in private folders too.
        let mut drive = home.s3_token("drive", "--grant sys/*");
        home.add_password(&mut drive).unwrap();
        for folder in FOLDERS.into_iter().filter(|folder| *folder != SCALES) {
            home.file(&format!("{folder}/keep"), "keeps the bucket, and the folder's links");
        }
        for folder in FOLDERS {
            home.does(&format!("grant local sys/* --prefix {folder}"));
            home.does(&format!("grant drive sys/* --prefix {folder}"));
        }
        let grants = vec![("role:household".into(), ""), ("role:reader".into(), "")];
        let rules = Rules { grants, ..Rules::default() };
        Self {
            home,
            rules,
            random,
            drive,
            planted: Vec::new(),
            credentials: BTreeMap::new(),
            given: Vec::new(),
            ids: BTreeMap::new(),
            words: Vec::new(),
            from_a_mac: BTreeSet::new(),
            snapshots: Vec::new(),
            sessions: Vec::new(),
            after_cut: 0,
        }
    }

    fn play(&mut self, sharing: Sharing, hiding: Route) {
        self.add_member("household");
        self.add_member("reader");
        self.does(format!("person add {NAMESAKE} --out {NAMESAKE}"));
        self.install_apps();
        let early = self.plant_file(OPEN);
        self.remove(&early);
        for round in 0..ROUNDS {
            // Later rounds are not truncated, so that watches can replay them.
            if round == 1 {
                eprintln!("  cut the log");
                self.after_cut = self.home.cut_log(ELDER);
            }
            let mut steps = STEPS;
            steps.shuffle(&mut self.random);
            for step in steps {
                for step in [Self::plant, step] {
                    step(self);
                    self.note_witnesses();
                }
                self.delete();
                self.sign_in_to_apps();
            }
            self.take_snapshot();
            self.move_file();
        }
        // Each run ends with a marker in a private folder.
        self.close();
        self.plant_in(self.rules.private.last().copied().unwrap());
        self.hide_photos(hiding);
        self.reuse_names(sharing);
        for folder in [HIDDEN, OPEN] {
            self.plant_paper(folder);
        }
        self.automate();
        // A new device has the history of its person.
        self.add_devices(ELDER);
        self.replace_namesake();
        // The newest token has the widest grant, but no access to history.
        self.add_member("household");
        self.note_witnesses();
        self.plant_in_apps();
        self.sign_in_to_apps();
        for folder in FOLDERS.into_iter().chain([""]) {
            self.home.does(&format!("kv put {folder}/end {}", end_of(folder)));
        }
    }

    fn does(&self, line: String) -> Value {
        eprintln!("  {line}");
        self.home.json(&line)
    }

    fn folder(&mut self) -> &'static str {
        FOLDERS.choose(&mut self.random).unwrap()
    }
}
