//! Tests the realm's shared hostname and certificate authority across separate hosts. The web UI tests add a browser
//! and a resolver.

mod networks;
mod webdav;

use althing_harness::{Network, User, network::address, until};
use serde_json::Value;
use std::io::{BufRead as _, BufReader};
use std::net::{IpAddr, TcpListener, UdpSocket};
use std::process::{Child, Command, Output, Stdio};
use std::time::Duration;

const GROUP: &str = "224.0.0.251:5353";
/// An mDNS query for the A record of `home.local`.
const QUESTION: &[u8] = b"\0\x07\0\0\0\x01\0\0\0\0\0\0\x04home\x05local\0\0\x01\0\x01";

/// A host on the test network for running commands.
struct Host<'a> {
    network: &'a Network,
    place: usize,
    user: User,
}

/// A background process that is killed on drop.
struct Background(Child);

impl Drop for Background {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl<'a> Host<'a> {
    fn new(network: &'a Network, place: usize) -> Self {
        let host = Self { network, place, user: User::new() };
        assert!(host.other("ip", "route add default dev eth0").status.success());
        host
    }

    fn command(&self, line: &str) -> Command {
        let mut command = self.user.command(&line.split(' ').collect::<Vec<_>>());
        command.env_remove("ALTHING_HTTP_ANNOUNCE").env("XDG_CACHE_HOME", self.user.path("cache"));
        let mut command = self.network.inside(self.place, command);
        command.current_dir(self.user.path(""));
        command
    }

    /// Runs `althing` and returns stdout and stderr, ignoring the exit code.
    fn says(&self, line: &str) -> String {
        let Output { stdout, stderr, .. } = self.command(line).output().unwrap();
        String::from_utf8([stdout, stderr].concat()).unwrap()
    }

    fn does(&self, line: &str) -> String {
        let ran = self.command(line).output().unwrap();
        assert!(ran.status.success(), "{line}: {}", String::from_utf8_lossy(&ran.stderr));
        String::from_utf8(ran.stdout).unwrap()
    }

    fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.does(&format!("--json {line}"))).unwrap()
    }

    fn until_it_says(&self, line: &str, words: &str) -> String {
        until(&format!("{line} says {words:?}"), || {
            Some(self.says(line)).filter(|it| it.contains(words))
        })
    }

    fn start(&self, line: &str) -> Background {
        Background(self.command(line).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap())
    }

    fn found(&self) -> Background {
        let node = self.start("up --listen 0.0.0.0:3000");
        self.until_it_says("address", "https://");
        node
    }

    fn join(&self, member: &Self) -> Background {
        let invitation = member.json("invite --owner");
        let node = self.start(&format!("join {}", invitation["token"].as_str().unwrap()));
        self.until_it_says("address", &format!("{}:3000, answers", address(self.place)));
        node
    }

    fn other(&self, program: &str, line: &str) -> Output {
        let mut command = Command::new(program);
        command.args(line.split(' '));
        self.network.inside(self.place, command).current_dir(self.user.path("")).output().unwrap()
    }

    /// Whether curl, which trusts only `authority`, accepts `member` under `name`.
    fn trusts(&self, authority: &str, member: &Self, name: &str) -> bool {
        self.user.write("ca.crt", authority);
        let to = format!("{name}:3000:{}:3000", address(member.place));
        let line =
            format!("-sS --fail --cacert ca.crt --connect-to {to} https://{name}:3000/healthz");
        let ran = self.other("curl", &line);
        let is_distrusted = ran.status.code() == Some(60);
        assert!(ran.status.success() || is_distrusted, "{}", String::from_utf8_lossy(&ran.stderr));
        !is_distrusted
    }

    fn socket(&self, port: u16) -> UdpSocket {
        let mut socket = None;
        self.network.within(self.place, || socket = UdpSocket::bind(("0.0.0.0", port)).ok());
        socket.unwrap()
    }

    /// Resolves `home.local` over mDNS, using the first response.
    fn resolves(&self) -> Option<IpAddr> {
        let socket = self.socket(0);
        socket.set_read_timeout(Some(Duration::from_secs(2))).unwrap();
        socket.send_to(QUESTION, GROUP).unwrap();
        let mut answer = [0; 512];
        let (count, _) = socket.recv_from(&mut answer).ok()?;
        Some(<[u8; 4]>::try_from(&answer[count - 4..count]).unwrap().into())
    }

    fn until_the_name_leads_to(&self, member: &Self) {
        let wanted = IpAddr::from(address(member.place));
        until(&format!("the name leads to {wanted}"), || {
            self.resolves().filter(|it| *it == wanted)
        });
    }
}

#[test]
fn token_and_ca_survive_the_loss_of_the_machine_that_created_them() {
    let network = Network::of(4);
    let [one, two, three, laptop] = [0, 1, 2, 3].map(|place| Host::new(&network, place));
    let _first = one.found();
    let authority = one.does("address certificate");
    for name in ["unused", "used"] {
        let made = one.json(&format!("token new {name} --role household"));
        assert!(made["page"].as_str().unwrap().starts_with("https://home.local:3000/#"), "{made}");
        laptop.user.write(name, made["token"].as_str().unwrap());
    }
    let _others = [two.join(&one), three.join(&one)];
    one.until_it_says("status", super::MAY_FAIL);
    until("another member's address is confirmed", || {
        (!one.does("status --without 1").contains("phones")).then_some(())
    });

    laptop.does("--token-file used kv put /notes/a first");
    let mut watch = laptop.command("--token-file used kv watch /notes/ --prefix --from 1");
    let mut watch = Background(watch.stdout(Stdio::piped()).spawn().unwrap());
    let mut changes = BufReader::new(watch.0.stdout.take().unwrap()).lines().map(Result::unwrap);
    assert!(changes.next().unwrap().contains("/notes/a"));

    // Send malformed packets containing the name, and a flood of valid queries.
    let flood = laptop.socket(0);
    for round in 0..20_000 {
        let _ = flood.send_to(&QUESTION[..QUESTION.len() - round % 12], GROUP);
    }
    laptop.until_the_name_leads_to(&one);
    network.cut(0);
    laptop.until_the_name_leads_to(&two);
    two.until_it_says("status", "is offline");
    laptop.does("--token-file unused kv put /notes/b second");
    assert!(changes.next().unwrap().contains("/notes/b"), "the watch goes on without a gap");
    for member in [&two, &three] {
        assert!(laptop.trusts(&authority, member, "home.local"));
        assert!(laptop.trusts(&authority, member, &address(member.place).to_string()));
    }

    // A member without a leader yields the name to one that has a leader, even if it would normally respond first.
    for place in [1, 2] {
        network.silence(0, place);
        network.silence(place, 0);
    }
    network.plug_in(0);
    one.until_it_says("doctor", "It answers for home.local");
    until("the first machine has no leader", || {
        let ready = one.other("curl", "-s http://127.0.0.1:3000/readyz").stdout;
        String::from_utf8_lossy(&ready).contains("waiting for").then_some(())
    });
    laptop.until_the_name_leads_to(&two);
}

#[test]
fn each_ca_is_trusted_only_for_its_intended_names() {
    let network = Network::of(3);
    let [one, two, phone] = [0, 1, 2].map(|place| Host::new(&network, place));
    let _first = one.found();
    let invitation = one.json("invite --owner");
    let token = invitation["token"].as_str().unwrap();
    let second = two.start(&format!("join {token} --listen 127.0.0.1:3000"));
    two.until_it_says("address", "it listens only on loopback");
    one.until_it_says("status --without 1", "phones cannot reach the house");
    drop(second);
    let _second = two.start("up --listen 0.0.0.0:3000");
    two.until_it_says("address", &format!("{}:3000, answers", address(1)));

    // The per-node certificate that a phone would have installed under an earlier release.
    let of_node = one.other("curl", "-s http://127.0.0.1:3000/v1/certificate").stdout;
    let of_node = String::from_utf8(of_node).unwrap();
    let first = one.does("address certificate");
    let at_one = address(0).to_string();
    assert!(phone.trusts(&of_node, &one, &at_one) && phone.trusts(&of_node, &one, "home.local"));
    assert!(!phone.trusts(&of_node, &two, "home.local"));

    let said = one.does("address set house.example.org");
    assert!(said.contains("https://house.example.org:3000") && said.contains("install it again"));
    let wider = two.does("address certificate");
    assert!(phone.trusts(&wider, &two, "house.example.org"));
    assert!(!phone.trusts(&first, &one, "house.example.org"));
    assert!(phone.trusts(&first, &one, "home.local") && phone.trusts(&of_node, &one, &at_one));

    one.does("address new-authority");
    let new = two.does("address certificate");
    for member in [&one, &two] {
        assert!(
            phone.trusts(&new, member, "home.local") && !phone.trusts(&wider, member, "home.local")
        );
    }

    let may_ask_from = |origin: &str| {
        phone.user.write("ca.crt", &new);
        let asks = format!("-X OPTIONS -H origin:{origin} -H access-control-request-method:POST");
        let answer = phone
            .other("curl", &format!("-si --cacert ca.crt {asks} https://{at_one}:3000/v1/call"));
        assert!(answer.status.success());
        String::from_utf8_lossy(&answer.stdout).contains("access-control-allow-origin")
    };
    assert!(may_ask_from("https://home.local:3000"));
    assert!(may_ask_from(&format!("https://{}:3000", address(1))));
    assert!(!may_ask_from("http://home.local:3000"));
    assert!(!may_ask_from(&format!("https://{}:3000", address(2))));
}

#[test]
fn second_realm_yields_the_hostname_and_both_report_the_conflict() {
    let network = Network::of(3);
    let [first, second, laptop] = [0, 1, 2].map(|place| Host::new(&network, place));
    let _first = first.found();
    first.until_it_says("address", ", answers");
    laptop
        .user
        .write("token", first.json("token new laptop --role household")["token"].as_str().unwrap());
    let stranger = second.found();
    let said = second.until_it_says("status", "Another machine is also called home.local");
    assert!(said.contains(&address(0).to_string()) && said.contains("address set"), "{said}");
    assert_eq!(second.json("address")["url"], format!("https://{}:3000", address(1)));

    // While the first realm is offline, the second takes the name but must not receive the token.
    network.cut(0);
    laptop.until_the_name_leads_to(&second);
    let refusal = laptop.says("--token-file token kv get /a");
    assert!(refusal.contains("which the token does not name"), "{refusal}");
    network.plug_in(0);
    until("both realms notice", || {
        // Queries from port 5353 get multicast responses, which all machines receive.
        laptop.socket(5353).send_to(QUESTION, GROUP).unwrap();
        [&first, &second].iter().all(|it| it.says("status").contains("also called")).then_some(())
    });
    second.does("address set Attic");
    assert_eq!(second.json("address")["url"], "https://attic.local:3000");

    drop(stranger);
    assert!(second.other("ip", "link set eth0 multicast off").status.success());
    let _without_multicast = second.start("up --listen 0.0.0.0:3000");
    second.until_it_says("doctor", "no network with multicast");
    assert_eq!(second.json("address")["url"], format!("https://{}:3000", address(1)));
}

#[test]
fn empty_realm_or_old_image_at_a_member_address_is_reported_as_a_conflict() {
    let network = Network::of(3);
    let [first, second, laptop] = [0, 1, 2].map(|place| Host::new(&network, place));
    drop(first.found());
    super::copy(&first.user.path("data"), &second.user.path("image"));
    let _first = first.found();
    let invitation = first.json("invite --role learner");
    let member = second
        .start(&format!("join {} --listen 0.0.0.0:3000", invitation["token"].as_str().unwrap()));
    first.until_it_says("address", &address(1).to_string());
    drop(member);

    // A disk image from before the first invitation has no peer port, so members cannot notify it directly.
    let on_old_image = second.start("--data image up --listen 0.0.0.0:3000");
    second.until_it_says("--data image status", "also called");
    drop(on_old_image);

    network.cut(0);
    let _without_its_disk = second.start("--data empty up --listen 0.0.0.0:3000");
    second.until_it_says("--data empty address", ", answers");
    network.plug_in(0);
    until("the house notices", || {
        laptop.socket(5353).send_to(QUESTION, GROUP).unwrap();
        first.says("status").contains("also called").then_some(())
    });
}

#[test]
fn tokens_are_never_sent_to_another_machine_unencrypted() {
    let network = Network::of(2);
    let laptop = Host::new(&network, 1);
    laptop.user.write("token", "secret");
    let mut listener = None;
    network.within(0, || listener = Some(TcpListener::bind("0.0.0.0:3000").unwrap()));
    let refusal =
        laptop.says(&format!("--url http://{}:3000 --token-file token status", address(0)));
    assert!(refusal.contains("the token was not sent; use https://"), "{refusal}");
    let (connection, _) = listener.unwrap().accept().unwrap();
    assert_eq!(std::io::read_to_string(connection).unwrap(), "");
}
