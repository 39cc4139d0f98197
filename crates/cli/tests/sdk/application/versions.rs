//! An application changes whole, or not at all.

use super::{Board, MANIFEST, SCREEN, Screen};

const DEPLOY: &str = "deploy board --grant all --yes";

impl Board {
    /// Writes the second version of every part, with `migrate` in its contract.
    fn write_second(&self, migrate: &str) {
        let second = |source: &str| source.replace("VERSION = 1", "VERSION = 2");
        for (file, text) in [
            ("althing.toml", MANIFEST.replace("'1'", "'2'")),
            ("contract/app.js", second(include_str!("contract.js")).replace("// migrate", migrate)),
            ("extension/app.js", second(include_str!("extension.js"))),
            ("screen/screen.js", format!("{SCREEN}// second")),
        ] {
            self.house.user.write(&format!("board/{file}"), &text);
        }
    }

    #[track_caller]
    fn assert_version(&self, screen: &Screen, version: u8) {
        assert_eq!(screen.query("version").json()["output"], version);
        assert_eq!(screen.0.get("/version").json(), version);
        assert_eq!(screen.0.get("/screen.js").ok().contains("second"), version == 2);
        assert_eq!(screen.query("count").json()["output"], 5);
        assert_eq!(self.house.says("grants").contains("/spare"), version == 1);
    }
}

pub(super) fn a_renamed_argument_fails_the_build(board: &Board) {
    let renamed = include_str!("contract.js").replace("{ text }", "{ words: text }");
    board.house.user.write("board/contract/app.js", &renamed);
    board.house.ends(DEPLOY, 2, "screen.js");
}

pub(super) fn a_failed_deployment_leaves_every_part(board: &Board, screen: &Screen) {
    board.write_second("migrate: () => ensure(false, 'not today'),");
    let ran = board.house.run(DEPLOY);
    assert!(ran.code != 0 && ran.err.contains("not today"), "{ran:?}");
    board.assert_version(screen, 1);
}

pub(super) fn an_upgrade_changes_every_part_and_drops_grants(board: &Board, screen: &Screen) {
    let mut tab = screen.follow("version");
    assert_eq!(tab.next()["output"], 1);
    board.write_second("");
    board.house.says(DEPLOY);
    board.assert_version(screen, 2);
    while tab.next()["output"] != 2 {}
}

pub(super) fn removal_stops_the_contract_and_keeps_its_data(board: &Board, screen: &Screen) {
    for verb in ["rollback", "disable", "enable"] {
        board.house.ends(&format!("{verb} board"), 5, &format!("althing extension {verb} board"));
    }
    board.house.says("extension disable board");
    board.house.says("extension remove board --yes");
    assert_ne!(screen.add("late").status, 200);
    assert_ne!(board.house.run("query board count --token-file ada").code, 0);
    board.house.says(DEPLOY);
    assert_eq!(board.house.json("query board count")["output"], 5);
}
