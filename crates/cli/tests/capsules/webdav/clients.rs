//! Copies a tree there and back with rclone and cadaver.

use althing_harness::{House, Ran};
use std::{
    collections::BTreeMap,
    fs::{self, File},
    process::Command,
    time::{Duration, SystemTime, UNIX_EPOCH},
};
use walkdir::WalkDir;

/// Parents come first. The last two have no files.
const FOLDERS: [&str; 3] = ["Büro & Co", "empty", "empty/all the way"];
const FILES: [(&str, usize); 10] = [
    ("no bytes", 0),
    ("video", 5 << 20),
    ("100% #1?.txt", 1),
    ("a%20b+c;d=e", 2),
    ("<b>it's & more", 3),
    ("日本語 🎉", 4),
    ("Cafe\u{301}", 5),
    (".hidden", 6),
    ("dot.", 7),
    ("Büro & Co/x [1]", 70_000),
];

/// A node, and Ann's password for the programs on her laptop.
pub(super) struct Laptop {
    pub(super) house: House,
    pub(super) url: String,
    pub(super) password: String,
}

impl Laptop {
    pub(super) fn new() -> Self {
        let house = House::new();
        house.says("token new ann --role household --out ann.token");
        let made = house.json("--token-file ann.token password new laptop");
        let [url, password] = ["url", "password"].map(|it| made[it].as_str().unwrap().to_owned());
        Self { house, url, password }
    }

    /// Prepares a program that sees neither the real user's settings nor a proxy.
    pub(super) fn program(&self, name: &str) -> Command {
        let home = self.house.user.path("");
        let mut command = Command::new(name);
        command.env_clear().env("PATH", std::env::var_os("PATH").unwrap());
        command.env("LC_ALL", "C.UTF-8").env("HOME", &home).current_dir(home);
        command
    }

    fn rclone(&self, line: &str) -> Ran {
        succeeds(&mut self.rclone_command(line))
    }

    /// Without retries, which would hide a wrong answer.
    fn rclone_command(&self, line: &str) -> Command {
        let obscured = succeeds(self.program("rclone").args(["obscure", &self.password])).out;
        let mut rclone = self.program("rclone");
        rclone
            .args(line.split(' '))
            .args(["--webdav-url", &self.url, "--webdav-vendor=owncloud", "--webdav-user=ann"])
            .args(["--retries=1", "--low-level-retries=1"])
            .env("RCLONE_WEBDAV_PASS", obscured.trim());
        rclone
    }

    /// cadaver's exit code ignores failed commands, so this counts its confirmations.
    fn cadaver(&self, commands: &[String]) -> String {
        let user = &self.house.user;
        user.write(".netrc", &format!("machine 127.0.0.1 login ann password {}\n", self.password));
        user.write("script", &(commands.join("\n") + "\n"));
        let script = File::open(user.path("script")).unwrap();
        let said = succeeds(self.program("cadaver").arg(&self.url).stdin(script)).out;
        assert_eq!(said.matches("succeeded.").count(), commands.len(), "{said}");
        said
    }

    fn make_folders(&self, root: &str) {
        for folder in FOLDERS {
            fs::create_dir_all(self.house.user.path(root).join(folder)).unwrap();
        }
    }

    fn make_tree(&self) {
        self.make_folders("tree");
        for (name, size) in FILES {
            self.make_file(name, size, 1_000_000_000 + size as u64);
        }
    }

    fn make_file(&self, name: &str, size: usize, modified_s: u64) {
        let path = format!("tree/{name}");
        self.house.random(&path, size);
        let file = File::open(self.house.user.path(&path)).unwrap();
        file.set_modified(UNIX_EPOCH + Duration::from_secs(modified_s)).unwrap();
    }

    /// Maps each path below `root` to its content's hash, or to `None` for a folder.
    fn contents(&self, root: &str) -> BTreeMap<String, Option<blake3::Hash>> {
        let root = self.house.user.path(root);
        let mut contents = BTreeMap::new();
        for entry in WalkDir::new(&root) {
            let path = entry.unwrap().into_path();
            let hash = path.is_file().then(|| blake3::hash(&fs::read(&path).unwrap()));
            contents.insert(path.strip_prefix(&root).unwrap().display().to_string(), hash);
        }
        contents
    }

    fn times(&self, root: &str) -> [SystemTime; FILES.len()] {
        let root = self.house.user.path(root);
        FILES.map(|(name, _)| root.join(name).metadata().unwrap().modified().unwrap())
    }
}

#[track_caller]
pub(super) fn succeeds(command: &mut Command) -> Ran {
    let ran = Ran::from(command.output().expect("`cargo xtask test servers` installs the clients"));
    assert_eq!(ran.code, 0, "{command:?}:\n{}\n{}", ran.out, ran.err);
    ran
}

#[test]
fn rclone_brings_back_names_contents_empty_folders_and_times() {
    const UPLOAD: &str = "sync tree :webdav:tree --create-empty-src-dirs -v";
    let laptop = Laptop::new();
    laptop.make_tree();
    laptop.rclone(UPLOAD);
    let again = laptop.rclone(UPLOAD).err;
    assert!(again.contains("nothing to transfer"), "{again}");

    // The size stays, so only the time reveals this edit.
    laptop.make_file("dot.", 7, 900_000_000);
    laptop.house.put("/tree/surplus", "the sync deletes this");
    laptop.rclone(UPLOAD);
    laptop.rclone("move :webdav:tree :webdav:moved");
    laptop.rclone("copy :webdav:moved back --create-empty-src-dirs");
    assert_eq!(laptop.contents("back"), laptop.contents("tree"));
    assert_eq!(laptop.times("back"), laptop.times("tree"));

    laptop.rclone("purge :webdav:moved");
    let left = laptop.rclone("lsf :webdav:").out;
    assert!(!left.contains("tree") && !left.contains("moved"), "{left}");
}

#[test]
fn rclone_finds_an_edit_by_its_checksum_and_keeps_a_time_before_1970() {
    let laptop = Laptop::new();
    let scanned = UNIX_EPOCH - Duration::from_hours(57_744);
    let write = |text| {
        laptop.house.user.write("tree/pin", text);
        File::open(laptop.house.user.path("tree/pin")).unwrap().set_modified(scanned).unwrap();
    };
    write("1111");
    laptop.rclone("copy tree :webdav:tree");
    let again = laptop.rclone("copy tree :webdav:tree -v").err;
    assert!(again.contains("nothing to transfer"), "{again}");

    write("2222");
    let check = Ran::from(laptop.rclone_command("check tree :webdav:tree").output().unwrap());
    assert!(check.code != 0 && check.err.contains("1 differences found"), "{check:?}");
    laptop.rclone("sync --checksum tree :webdav:tree");
    assert_eq!(laptop.house.says("file get /tree/pin"), "2222");
}

#[test]
fn rclone_cannot_move_private_files_into_a_shared_folder() {
    let laptop = Laptop::new();
    laptop.house.put("/ann/diary", "private");
    laptop.house.put("/docs/a", "shared");
    laptop.house.says("private add /ann ann");
    let ran = Ran::from(laptop.rclone_command("move :webdav:ann :webdav:docs").output().unwrap());
    assert!(ran.code != 0 && ran.err.contains("copy it there instead"), "{ran:?}");
    assert_eq!(laptop.house.paths("/docs"), ["/docs/a"]);
    assert_eq!(laptop.rclone("cat :webdav:ann/diary").out, "private");
}

/// cadaver neither descends into folders nor sends file times.
#[test]
fn cadaver_brings_back_names_and_contents_and_lists_empty_folders() {
    let laptop = Laptop::new();
    laptop.make_tree();
    laptop.make_folders("back");
    let mut commands = vec!["mkcol tree".to_owned()];
    commands.extend(FOLDERS.map(|name| format!(r#"mkcol "tree/{name}""#)));
    commands.extend(FILES.map(|(name, _)| format!(r#"put "tree/{name}" "tree/{name}""#)));
    commands.extend(FILES.map(|(name, _)| format!(r#"get "tree/{name}" "back/{name}""#)));
    laptop.cadaver(&commands);
    assert_eq!(laptop.contents("back"), laptop.contents("tree"));

    let folders = ["tree", "tree/Büro & Co", "tree/empty"];
    let listing = laptop.cadaver(&folders.map(|folder| format!(r#"ls "{folder}""#)));
    for path in FOLDERS.into_iter().chain(FILES.map(|(path, _)| path)) {
        let name = path.rsplit('/').next().unwrap();
        assert!(listing.contains(&format!("  {name} ")), "{name}: {listing}");
    }
    assert_eq!(listing.matches("Coll:").count(), FOLDERS.len(), "{listing}");
}
