//! Takes a right away while a second machine is cut off, and plants new markers. That machine still lets the loser's
//! requests in. They wait until it has caught up, and must then return none of these markers.

use super::{ELDER, Run};
use crate::access::{Home, bearer, probe::Waiting};
use crate::http::request;
use althing_harness::{Running, User, free_address, until};
use serde_json::json;
use std::{
    io::{Read, Write},
    net::{Shutdown, SocketAddr, TcpListener, TcpStream},
    sync::{Arc, RwLock},
    thread,
};

/// Each way to lose a right, with the folder that it is for.
const LOSSES: [(&str, Loss); 4] = [
    ("/home/anna", |run, name, _| {
        run.does(format!("token revoke {name}"));
        run.rules.people.remove(name);
    }),
    ("/home/anna", |run, name, _| {
        run.does(format!("person sign-out laptop --person {name}"));
        // The requests come from that device.
        run.rules.people.remove(name);
    }),
    ("/home/anna", |run, name, _| {
        run.does(format!("role remove household {name}"));
        run.rules.roles.retain(|(member, _)| member != name);
    }),
    // This caller keeps every grant, and may still list the folder above.
    ("/home/ann", |run, _, folder| {
        run.does(format!("private add {folder} {ELDER}"));
        run.rules.holders.push((ELDER.into(), folder));
        run.rules.private.insert(folder);
    }),
];

type Loss = fn(&mut Run, &str, &'static str);

#[test]
fn requests_that_wait_on_a_cut_off_machine_obey_what_happened_meanwhile() {
    let cable = Arc::default();
    let (home, second) = two_machines(&cable);
    let mut run = Run::in_home(home, 0);
    run.add_member("household");
    let operations = run.home.call("query:operation.list.v1", json!({}));
    for (folder, lose) in LOSSES {
        let name = run.add_member("household");
        let device = run.does(format!("as {name} person add-device laptop"));
        let token = device["token"].as_str().unwrap();
        until("the second machine is up to date", || second.read(token, "linearizable").ok());

        let cut = cable.write().unwrap();
        lose(&mut run, &name, folder);
        let first_new = run.planted.len();
        let paths = [run.plant_value(folder), run.plant_file(folder)];
        let refusal = second.read(token, "local").err().unwrap_or_default();
        assert!(!refusal.contains("denied"), "the second machine is not cut off: {refusal}");
        let waiting = Waiting::send(&second.host, token, &operations, &[folder, "/home"], &paths);
        drop(cut);

        let mut finds = waiting.finds();
        finds.retain(|number, _| *number >= first_new);
        let leaks = run.leaks(&name, &finds, |it| run.may_see(&name, it));
        assert!(leaks.is_empty(), "{}", leaks.join("\n"));
    }
}

/// While it is locked for writing, nothing passes between the machines.
type Cable = Arc<RwLock<()>>;

struct Second {
    host: String,
    _node: Running,
    _user: User,
}

impl Second {
    fn read(&self, token: &str, freshness: &str) -> Result<Vec<u8>, String> {
        let input = json!({"operation": "query:kv.list.v1", "input": {"prefix": "/attic/"}, "read": freshness});
        request(&self.host, "POST /v1/call", &bearer(token), input.to_string().as_bytes())
    }
}

/// Starts a realm and a learner, which reach each other only through `cable`.
fn two_machines(cable: &Cable) -> (Home, Second) {
    let mut home = Home::new();
    home.restart_with(&relayed(cable).each_ref().map(String::as_str));
    let invitation = home.json("invite --role learner");
    let token = invitation["token"].as_str().unwrap();
    let (user, [listen, advertise]) = (User::new(), relayed(cable));
    let join = ["join", token, "--listen", "127.0.0.1:0", "--set", &listen, "--set", &advertise];
    let mut node = user.start(&join);
    let addresses = node.line();
    let host =
        addresses["address"].as_str().unwrap().trim_start_matches("http://").trim_end_matches('/');
    (home, Second { host: host.to_owned(), _node: node, _user: user })
}

/// Starts a relay, and returns the settings of a node that the others reach only through it.
fn relayed(cable: &Cable) -> [String; 2] {
    let host = free_address();
    let [node, relay] = [3001, 3002].map(|port| SocketAddr::from((host, port)));
    let (listener, cable) = (TcpListener::bind(relay).unwrap(), Arc::clone(cable));
    thread::spawn(move || {
        for near in listener.incoming().flatten() {
            let Ok(far) = TcpStream::connect(node) else { continue };
            for (from, to) in [(&near, &far), (&far, &near)] {
                let (from, to) = (from.try_clone().unwrap(), to.try_clone().unwrap());
                let cable = Arc::clone(&cable);
                thread::spawn(move || pass_on(from, to, &cable));
            }
        }
    });
    [format!("peers.listen={node}"), format!("peers.advertise={relay}")]
}

fn pass_on(mut from: TcpStream, mut to: TcpStream, cable: &Cable) {
    to.set_nodelay(true).unwrap();
    let mut bytes = vec![0; 1 << 16];
    while let Ok(count @ 1..) = from.read(&mut bytes) {
        drop(cable.read());
        if to.write_all(&bytes[..count]).is_err() {
            break;
        }
    }
    _ = to.shutdown(Shutdown::Both);
}
