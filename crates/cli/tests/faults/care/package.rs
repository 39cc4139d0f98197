//! Tests the packaged binary: supervision, bundled packages and in-place upgrades.
//!
//! `dist/try-debian.sh` tries the Debian package itself, under a real systemd.

use crate::{load::Load, preload};
use althing_client::{Endpoint, Options};
use althing_harness::{Cluster, Machine, User, until};
use althing_testing::PATIENCE;
use std::{
    fs::{self, File},
    os::unix::{
        fs::{MetadataExt as _, symlink},
        net::UnixDatagram,
    },
    path::Path,
    sync::mpsc,
    thread,
    time::Instant,
};

/// C shim that blocks log flushes while the file `HANG` exists.
const HANGING: &str = r"
#include <sys/syscall.h>
#include <unistd.h>
int fdatasync(int fd) {
    while (access(HANG, F_OK) == 0) usleep(10000);
    return syscall(SYS_fdatasync, fd);
}
";
const WATCHDOG_PING: &str = "WATCHDOG=1\n";
const CHECKS_PER_PERIOD: usize = 10;

/// A mock systemd that receives a node's notifications.
struct Supervisor(mpsc::Receiver<String>);

impl Supervisor {
    /// Attaches a supervisor to `machine`, effective from its next start.
    fn of(machine: &mut Machine) -> Self {
        let path = machine.user.path("notify");
        let socket = UnixDatagram::bind(&path).unwrap();
        machine.set_variable("NOTIFY_SOCKET", &path);
        machine.set_variable("WATCHDOG_USEC", Path::new("3000000"));
        let (sender, messages) = mpsc::channel();
        thread::spawn(move || {
            let mut bytes = [0; 4096];
            loop {
                let size = socket.recv(&mut bytes).unwrap();
                if sender.send(String::from_utf8_lossy(&bytes[..size]).into_owned()).is_err() {
                    return;
                }
            }
        });
        Self(messages)
    }

    fn next(&self) -> String {
        self.0.recv_timeout(PATIENCE).unwrap()
    }

    /// Waits for the next notification that contains `words`.
    fn hears(&self, words: &str) -> String {
        let begun = Instant::now();
        loop {
            let message = self.next();
            if message.contains(words) {
                return message;
            }
            assert!(begun.elapsed() < PATIENCE, "{words:?} did not come; the last was {message:?}");
        }
    }
}

/// Extracts INDEX from the status message "the entries after INDEX wait".
fn waits_behind(message: &str) -> u64 {
    message.split(' ').find_map(|word| word.parse().ok()).unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn watchdog_pings_stop_on_a_hung_log_but_not_on_a_missing_leader() {
    let mut machine = Machine::new(&[]);
    let hang = machine.user.path("hang");
    let library = preload::library(&machine.user.path(""), HANGING, &format!("HANG={hang:?}"));
    machine.set_variable("LD_PRELOAD", &library);
    let systemd = Supervisor::of(&mut machine);
    let mut cluster = Cluster::on(vec![machine]).await;
    assert!(systemd.next().starts_with("STATUS=opening"));
    assert!(systemd.next().starts_with("READY=1"));
    systemd.hears(WATCHDOG_PING);

    // Once this write returns, the node has applied all earlier entries.
    cluster.machines[0].user.says(&["kv", "put", "/a", "0"]);
    let applied = cluster.machines[0].number("index").await;
    fs::write(&hang, "").unwrap();
    let mut put = cluster.machines[0].user.command(&["kv", "put", "/a", "1"]).spawn().unwrap();
    // Skip messages about earlier entries, which predate the hang.
    while waits_behind(&systemd.hears("none is being applied")) < applied {}
    for _ in 0..CHECKS_PER_PERIOD {
        let message = systemd.next();
        assert!(
            !message.contains(WATCHDOG_PING),
            "the node feeds the watchdog while its log hangs: {message}"
        );
    }
    fs::remove_file(&hang).unwrap();
    systemd.hears(WATCHDOG_PING);
    assert!(put.wait().unwrap().success());

    let other = cluster.add_as("voter", Machine::new(&[])).await;
    cluster.machines[other].kill();
    assert!(systemd.hears("waiting for a leader").contains(WATCHDOG_PING));
    cluster.machines[0].terminate();
    systemd.hears("STOPPING=1");
}

/// Creates a mock `target` directory in which only the packages in `whole` are real, to keep bundling fast.
pub(super) fn few_built_packages(dir: &Path, whole: &[&str]) {
    let target = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../target");
    for folder in ["extensions", "guests", "plugins", "tasks", "transforms"] {
        fs::create_dir_all(dir.join(folder)).unwrap();
        for file in fs::read_dir(target.join(folder)).unwrap().map(Result::unwrap) {
            let name = file.file_name().into_string().unwrap();
            match whole.iter().any(|whole| name.starts_with(&format!("{whole}."))) {
                true => symlink(file.path(), dir.join(folder).join(&name)).unwrap(),
                false => fs::write(dir.join(folder).join(&name), &name).unwrap(),
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn upgrade_under_load_loses_no_writes_and_bundled_packages_need_no_tools() {
    let mut machine = Machine::new(&[]);
    let [installed, new, built] =
        ["althing", "althing.new", "built"].map(|it| machine.user.path(it));
    few_built_packages(&built, &["counter"]);
    symlink(&machine.user.binary, &installed).unwrap();
    // Copy in a subprocess: our own write descriptor could leak into a forked child and cause `ETXTBSY`.
    assert!(std::process::Command::new("cp").arg(&installed).arg(&new).status().unwrap().success());
    let [new_text, built_text] = [&new, &built].map(|path| path.to_str().unwrap());
    machine.user.says(&["packages", "bundle", new_text, "--from", built_text]);
    machine.user.binary = installed.clone();

    let mut cluster = Cluster::on(vec![machine]).await;
    let mut clients = cluster.clients(Options::default()).await;
    clients.extend(cluster.clients(Options::default()).await);
    let mut load = Load::start(clients);
    load.more(20).await;
    // dpkg replaces the file, and then systemd restarts the node.
    fs::rename(&new, &installed).unwrap();
    load.more(20).await;
    cluster.machines[0].terminate();
    cluster.machines[0].start().await;
    load.more(20).await;
    load.stop().await.check(&mut cluster).await;

    let user = &cluster.machines[0].user;
    let without_tools = |args: &[&str]| {
        let mut command = user.command(args);
        let ran =
            command.env("PATH", "").env("ALTHING_TOOLS", user.path("tools")).output().unwrap();
        assert!(ran.status.success(), "{args:?}: {ran:?}");
    };
    without_tools(&["packages", "install", "counter"]);
    user.says(&["call", "counter", "increment"]);
    without_tools(&["plugins", "install", "gps"]);
    assert_eq!(fs::read(user.path("data/plugins/gps.wasm")).unwrap(), b"gps.wasm");
    without_tools(&["plugins", "install", "bme680", "oled"]);
    user.write("thermometer.py", "import althing\n");
    without_tools(&["plugins", "install", user.path("thermometer.py").to_str().unwrap()]);
    for file in ["bme680.py", "oled.py", "thermometer.py", "interpreters/python.wasm"] {
        assert!(user.path("data/plugins").join(file).is_file(), "{file}");
    }
    without_tools(&["packages", "build", "gzip", "--out", built_text]);
    assert_eq!(fs::read(built.join("gzip.wasm")).unwrap(), b"gzip.wasm");
}

#[test]
fn token_is_shared_with_the_group_but_not_logged_to_the_journal() {
    let user = User::new();
    let share = user.path("share");
    let journal = user.path("journal");
    let share_text = share.to_str().unwrap();
    let stream = File::create(&journal).unwrap();
    let file = stream.metadata().unwrap();
    let mut up = user.command(&["up", "--listen", "127.0.0.1:0", "--share", share_text]);
    up.env("JOURNAL_STREAM", format!("{}:{}", file.dev(), file.ino()));
    let mut node = up.stderr(stream.try_clone().unwrap()).stdout(stream).spawn().unwrap();
    let read = || fs::read_to_string(&journal).ok().filter(|text| text.contains("http://"));
    let printed = until("the node's welcome", read);
    let put = user.run(&["--data", share_text, "kv", "put", "/a", "1"]);
    let token = Endpoint::discover(&share).map(|endpoint| endpoint.token);
    node.kill().and_then(|()| node.wait()).unwrap();

    assert_eq!(put.code, 0, "{put:?}");
    assert!(!printed.contains(token.unwrap().expose()), "{printed}");
    assert_eq!(fs::metadata(share.join("callers/local.token")).unwrap().mode() & 0o777, 0o640);
    // Discovery must fail, since another process could now be listening on the killed node's address.
    assert!(Endpoint::discover(&share).is_err());
}

#[test]
fn every_command_has_a_man_page_with_verbatim_examples() {
    let user = User::new();
    let written = user.json(&["man", user.path("man").to_str().unwrap()]);
    assert_eq!(written["pages"], fs::read_dir(user.path("man")).unwrap().count());
    let page = fs::read_to_string(user.path("man/althing-service-adopt.1")).unwrap();
    assert!(page.contains(".nf\n  sudo althing service adopt\n.fi"), "{page}");
}
