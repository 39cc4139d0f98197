//! Tests `althing file get` when the local file already exists.

use althing_harness::House;

#[test]
fn get_prompts_before_overwriting_local_edits() {
    let house = House::new();
    house.put("/docs/letter.txt", "stored");
    let local = house.user.path("docs").display().to_string();
    let forms = [
        format!("file get /docs {local}"),
        format!("file get /docs/letter.txt {local}"),
        format!("file get /docs/letter.txt {local}/letter.txt"),
    ];
    // File mtimes have a coarser resolution than the node's clock.
    let edit = || {
        house.user.write("docs/letter.txt", "edited");
        let file = std::fs::File::open(house.user.path("docs/letter.txt")).unwrap();
        file.set_modified(std::time::SystemTime::now()).unwrap();
    };
    for get in forms {
        edit();
        let asks = |typed| house.user.run_on_terminal(&get, typed).out.contains("is newer");
        assert!(asks("n\n") && house.read("docs/letter.txt") == b"edited", "{get}");
        assert!(asks("y\n") && house.read("docs/letter.txt") == b"stored", "{get}");
        assert!(!asks("n\n"), "an earlier download is no edit: {get}");

        edit();
        house.ends(&get, 2, "confirm with --yes");
        house.says(&format!("{get} --yes"));
        assert_eq!(house.read("docs/letter.txt"), b"stored");
    }
}
