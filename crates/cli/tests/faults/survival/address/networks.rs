//! Tests the name, invitations and member discovery with IPv6, a second network and a new router.

use super::{Background, GROUP, Host, QUESTION};
use althing_harness::{Network, network::address, until};
use althing_protocol::JoinToken;
use althing_testing::PATIENCE;
use std::io::Read as _;
use std::net::{Ipv4Addr, Ipv6Addr, TcpListener, UdpSocket};
use std::time::Duration;

const A: u8 = 1;
const AAAA: u8 = 28;
const SRV: u8 = 33;

impl Host<'_> {
    fn ip(&self, line: &str) {
        let ran = self.other("ip", line);
        assert!(ran.status.success(), "ip {line}: {}", String::from_utf8_lossy(&ran.stderr));
    }

    fn invitation(&self) -> JoinToken {
        self.json("invite --owner")["token"].as_str().unwrap().parse().unwrap()
    }

    fn join_with(&self, invitation: &JoinToken) -> Background {
        let node = self.start(&format!("join {}", *invitation.text()));
        self.until_it_writes();
        node
    }

    fn until_it_writes(&self) {
        until("a write succeeds", || {
            self.command("kv put /a 1").output().unwrap().status.success().then_some(())
        });
    }

    /// Asks for `home.local` in the IPv6 group, as Android does, until the answer is `expected`.
    fn until_ipv6_resolves(&self, kind: u8, expected: &[u8]) {
        let question = [&QUESTION[..QUESTION.len() - 4], &[0, kind, 0, 1]].concat();
        self.network.within(self.place, || {
            let socket = UdpSocket::bind("[::]:0").unwrap();
            socket.set_read_timeout(Some(Duration::from_secs(1))).unwrap();
            until("an answer over IPv6", || {
                socket.send_to(&question, "[ff02::fb]:5353").ok()?;
                let mut answer = [0; 512];
                let count = socket.recv(&mut answer).ok()?;
                answer[..count].ends_with(expected).then_some(())
            });
        });
    }
}

fn addresses(invitation: &JoinToken) -> Vec<&str> {
    invitation.contacts.iter().map(|contact| contact.address.as_str()).collect()
}

/// Builds an mDNS response which says that the member with `key` listens at `address`, on port 3001.
fn member_answer(key: &str, address: Ipv4Addr) -> Vec<u8> {
    let name = format!("\x18althing-{}\x05local\0", &key[..16]).into_bytes();
    let record = |kind: u8, data: &[u8]| {
        [&name[..], &[0, kind, 0, 1, 0, 0, 0, 5, 0, data.len() as u8], data].concat()
    };
    let service = [&[0; 4][..], &3001_u16.to_be_bytes(), &name].concat();
    let header = vec![0, 0, 0x84, 0, 0, 0, 0, 2, 0, 0, 0, 0];
    [header, record(SRV, &service), record(A, &address.octets())].concat()
}

#[test]
fn a_late_network_gets_probes_announcements_and_answers_over_ipv6() {
    let network = Network::of(2);
    let [nas, phone] = [0, 1].map(|place| Host::new(&network, place));
    nas.ip("-4 address flush dev eth0");
    let _node = nas.start("up --listen 0.0.0.0:3000");
    nas.until_it_writes();
    let group = phone.socket(5353);
    group.join_multicast_v4(&Ipv4Addr::new(224, 0, 0, 251), &address(1)).unwrap();
    group.set_read_timeout(Some(PATIENCE)).unwrap();

    network.readdress(0, address(0));
    let mut heard = Vec::new();
    while heard.len() < 5 {
        let mut header = [0; 12];
        group.recv(&mut header).unwrap();
        let is_response = header[2] & 0x80 != 0;
        let has_authority = header[9] > 0;
        if is_response {
            heard.push("announcement");
        } else if has_authority {
            heard.push("probe");
        }
    }
    assert_eq!(heard, ["probe", "probe", "probe", "announcement", "announcement"]);
    phone.until_ipv6_resolves(A, &address(0).octets());
}

#[test]
fn voters_find_each_other_after_a_new_router_despite_a_wrong_answer() {
    let network = Network::of(4);
    let [one, two, three, stranger] = [0, 1, 2, 3].map(|place| Host::new(&network, place));
    // Clients are served only on loopback, so no member answers for the realm's name.
    let _first = one.start("up");
    one.until_it_writes();
    let _others = [&two, &three].map(|host| host.join_with(&one.invitation()));
    one.until_it_says("status", crate::survival::MAY_FAIL);
    let members = one.json("members");

    // At first, only one member and the stranger are behind the new router.
    let moved = |place: usize| Ipv4Addr::new(10, 61, 7, 1 + place as u8);
    two.ip("-4 address flush dev eth0");
    three.ip("-4 address flush dev eth0");
    network.readdress(0, moved(0));
    network.readdress(3, moved(3));
    stranger.ip("route replace default dev eth0");
    let wrong = member_answer(members["members"][1]["key"].as_str().unwrap(), moved(3));
    let socket = stranger.socket(5353);
    let mut listener = None;
    network.within(3, || listener = TcpListener::bind("0.0.0.0:3001").ok());
    let listener = listener.unwrap();
    listener.set_nonblocking(true).unwrap();
    let (mut connection, _) = until("the member checks the answer", || {
        socket.send_to(&wrong, GROUP).unwrap();
        listener.accept().ok()
    });
    let mut sent = Vec::new();
    connection.read_to_end(&mut sent).unwrap();
    let hello_bytes = 5 + usize::from(u16::from_be_bytes([sent[3], sent[4]]));
    assert_eq!((sent[0], sent.len()), (0x16, hello_bytes), "nothing but a TLS hello");

    network.readdress(1, moved(1));
    network.readdress(2, moved(2));
    until("all members have published their new addresses", || {
        socket.send_to(&wrong, GROUP).unwrap();
        let listed = one.says("members");
        (0..3).all(|place| listed.contains(&format!("{}:3001", moved(place)))).then_some(())
    });
    three.until_it_writes();
    assert_eq!(one.json("members")["members"].as_array().unwrap().len(), 3);
}

#[test]
fn a_machine_joins_and_reconnects_through_a_second_network() {
    let network = Network::of(3);
    let [one, two, remote] = [0, 1, 2].map(|place| Host::new(&network, place));
    let _first = one.start("up");
    one.until_it_writes();
    let _second = two.join_with(&one.invitation());
    one.until_it_says("members", &format!("{}:3001", address(1)));
    // Like a tunnel, the second network has no multicast.
    network.readdress(2, Ipv4Addr::new(10, 61, 9, 3));
    remote.ip("link set eth0 multicast off");
    let refusal = remote.says(&format!("--data early join {}", *two.invitation().text()));
    assert!(refusal.contains("node.address or peers.advertise"), "{refusal}");

    one.ip("address add 10.61.9.1/24 dev eth0");
    two.ip("address add 10.61.9.2/24 dev eth0");
    let invitation = two.invitation();
    let expected = ["10.61.0.1:3001", "10.61.0.2:3001", "10.61.9.1:3001", "10.61.9.2:3001"];
    assert_eq!(addresses(&invitation), expected);
    drop(remote.join_with(&invitation));

    // The others cannot dial its new address, so it must have kept theirs.
    network.readdress(2, Ipv4Addr::new(10, 61, 9, 4));
    let _third = remote.start("up");
    one.until_it_says("members", "10.61.9.4:3001");
}

#[test]
fn a_realm_forms_and_moves_on_a_network_with_only_ipv6() {
    let network = Network::of(2);
    let [one, two] = [0, 1].map(|place| Host::new(&network, place));
    let renumber = |prefix: &str| {
        for host in [&one, &two] {
            host.ip("address flush dev eth0 scope global");
            host.ip(&format!("address add {prefix}::{}/64 dev eth0 nodad", host.place + 1));
        }
    };
    renumber("fd61");
    one.ip("link add docker0 up type veth peer name guest");
    one.ip("link set guest up");
    one.ip("address add 172.17.0.1/16 dev docker0");
    let on_ipv4 = one.start("--data ipv4 up --peers 0.0.0.0:3001");
    one.until_it_says("--data ipv4 invite", "config set peers.listen '[::]:3001'");
    drop(on_ipv4);
    one.ip("link delete docker0");

    let _first = one.start("up --listen [::]:3000");
    two.until_ipv6_resolves(AAAA, &"fd61::1".parse::<Ipv6Addr>().unwrap().octets());
    let invitation = one.invitation();
    assert_eq!(addresses(&invitation), ["[fd61::1]:3001"]);
    assert!(one.does("config get peers.listen").contains("[::]:3001"));
    let _second = two.join_with(&invitation);
    one.until_it_says("members", "[fd61::2]:3001");
    one.until_it_says("address", "[fd61::2]:3000");

    renumber("fd62");
    one.until_it_says("members", "[fd62::2]:3001");
}

#[test]
fn a_detour_does_not_become_the_advertised_address() {
    let network = Network::of(2);
    let [one, two] = [0, 1].map(|place| Host::new(&network, place));
    one.ip("address add 10.61.9.1/24 dev eth0");
    two.ip("address add 10.61.9.2/24 dev eth0");
    two.ip(&format!("route add unreachable {}", address(0)));
    let _first = one.start("up");
    one.until_it_writes();
    let _second = two.join_with(&one.invitation());
    one.until_it_says("members", &format!("{}:3001", address(1)));
    assert!(!one.does("members").contains("10.61.9."));
}

#[test]
fn doctor_gives_the_remedy_for_an_address_without_a_certificate() {
    let network = Network::of(1);
    let nas = Host::new(&network, 0);
    let _node = nas.start("up --listen 0.0.0.0:3000 --set node.address=nas");
    nas.until_it_says("doctor", "does not cover nas:3000");
}

#[test]
fn a_closed_peer_port_is_reported_until_it_opens() {
    let network = Network::of(2);
    let [one, two] = [0, 1].map(|place| Host::new(&network, place));
    let _first = one.start("up");
    one.until_it_writes();
    two.ip("rule add ipproto tcp sport 3001 blackhole");
    let _second = two.join_with(&one.invitation());
    one.until_it_says("--json status", "port-closed@2");
    two.until_it_says("status", "The port for members is closed");
    two.ip("rule delete ipproto tcp sport 3001 blackhole");
    until("the problem ends", || {
        (!one.says("--json status").contains("port-closed")).then_some(())
    });
}

#[test]
fn a_client_confirms_the_address_that_a_lone_member_cannot_reach() {
    let network = Network::of(2);
    let [nas, phone] = [0, 1].map(|place| Host::new(&network, place));
    // Only the phone is forwarded from the outer port, as on a host without hairpin NAT.
    let outer = format!("{}:8300", address(0));
    let _node = nas.start(&format!("up --listen 0.0.0.0:3000 --set node.address={outer}"));
    nas.until_it_says("status", "could not be confirmed");
    let made = nas.json("token new phone --role operator");
    let token = made["token"].as_str().unwrap();
    let forward = format!("--noproxy * --connect-to {outer}:{}:3000", address(0));
    let line = format!("-fsSk {forward} --oauth2-bearer {token} https://{outer}/v1/operations");
    assert!(phone.other("curl", &line).status.success());
    nas.until_it_says("status", "All is well");
    assert_eq!(std::fs::read_to_string(nas.user.path("data/address-confirmed")).unwrap(), outer);
}

#[test]
fn a_dual_stack_machine_invites_at_both_addresses() {
    let network = Network::of(3);
    let [one, two, three] = [0, 1, 2].map(|place| Host::new(&network, place));
    one.ip("address add fd61::1/64 dev eth0 nodad");
    three.ip("-4 address flush dev eth0");
    three.ip("address add fd61::3/64 dev eth0 nodad");
    let _first = one.start("up");
    one.until_it_writes();
    assert_eq!(addresses(&one.invitation()), ["10.61.0.1:3001", "[fd61::1]:3001"]);
    let _others = [&two, &three].map(|host| host.join_with(&one.invitation()));
}
