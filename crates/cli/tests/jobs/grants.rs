//! Tests permissions for jobs, leases and job results.

use althing_client::{Client, Endpoint, generate};
use althing_harness::{House, Running, User};
use althing_protocol::{Error, Kind, Result, jobs, limits::LEASE_US_MAX, v1};

#[test]
fn each_role_allows_only_its_own_operations() {
    let house = House::new();
    let lines =
        ["job submit a", "job list", "job schedule set a @yearly a", "lock a -- true", "job pause"];
    for (name, rights, codes) in [
        ("a", "--grant sys/jobs.request", [0, 4, 4, 4, 4]),
        ("b", "--role submitter", [0, 0, 0, 4, 4]),
        ("c", "--role writer", [4, 0, 4, 4, 4]),
        ("d", "--role locker", [4, 4, 4, 0, 4]),
        ("e", "--role worker", [4, 4, 4, 4, 4]),
    ] {
        house.says(&format!("token new {name} {rights} --out {name}"));
        let code = |line| house.run(&format!("--token-file {name} {line}")).code;
        assert_eq!(lines.map(code), codes, "{rights}");
    }
    house.ends("--token-file a job submit a --wait", 4, "sys/jobs.read");
    house.ends("job show 3", 3, "job 3");
    house.ends("--token-file b job cancel 1", 4, "sys/jobs.manage");
    house.ends("--token-file e kv get /photos/a", 4, "sys/get");
}

/// Submits an instruction and returns its log index.
async fn submit(client: &Client, instruction: v1::Instruction) -> Result<u64> {
    let outcome = client.submit(vec![instruction]).await?.remove(0);
    match &outcome.result {
        Some(v1::outcome::Result::Failure(failure)) => Err(Error::from(failure)),
        _ => Ok(outcome.index),
    }
}

/// The forger holds the job's lease, so only the exclusive grant stops it.
#[tokio::test(flavor = "multi_thread")]
async fn every_node_refuses_a_forged_result() {
    let house = House::of(User::new(), &["--peers", "127.0.0.1:0"]);
    let others = [User::new(), User::new()];
    let _nodes = others.each_ref().map(|user| {
        let invitation = house.says("invite --role learner");
        let mut node = user.start(&["join", &invitation, "--listen", "127.0.0.1:0"]);
        house.says(&format!("role add reader {}", node.line()["local"].as_str().unwrap()));
        node
    });
    let key = generate().unwrap();
    house.says(&format!("grant {} sys/jobs.claim|put", key.public()));
    let connect = async |user: &User| {
        let endpoint = Endpoint::discover(&user.path("data")).unwrap();
        Client::connect(&endpoint, Some(key.clone())).await.unwrap()
    };
    let id = house.submit("shrink --to /out");
    let forger = connect(&house.user).await;
    let types = vec![v1::JobType { name: "shrink".into(), ..Default::default() }];
    let offer = v1::JobOffer { name: "w".into(), types, slots: 1, ..Default::default() };
    submit(&forger, jobs::offer(&offer)).await.unwrap();
    let claim = v1::JobClaim {
        worker: "w".into(),
        jobs_max: 1,
        ttl_us: LEASE_US_MAX,
        ..Default::default()
    };
    let held = Some(v1::JobHeld { id, fence: submit(&forger, jobs::claim(&claim)).await.unwrap() });
    let put =
        v1::Op { op: Some(v1::op::Op::Put(v1::Put { key: "/out/a".into(), value: "x".into() })) };
    let txn = Some(v1::Txn { success: vec![put], ..Default::default() });
    let result = jobs::complete(&v1::JobComplete { held, txn, ..Default::default() });

    house.says("grant role:desktop sys/put --prefix /out --exclusive");
    for user in others.iter().chain([&house.user]) {
        assert_eq!(user.json(&["job", "show", "1"])["state"], "running");
        let error = submit(&connect(user).await, result.clone()).await.unwrap_err();
        assert!(error.kind == Kind::Denied && error.message.contains("exclusive"), "{error}");
        assert_eq!(user.run(&["kv", "get", "/out/a"]).code, 3);
    }
    house.says("private open /out");
    submit(&forger, result).await.unwrap();
}

#[test]
fn role_add_needs_no_extra_grants_for_a_preset_role() {
    let house = House::new();
    house.says("token new clerk --role locker --out clerk.token");
    house.says("grant clerk sys/role_add");
    house.says("key new helper");
    assert!(
        house.says("--token-file clerk.token role add worker helper").contains("has role worker")
    );
}

#[test]
fn a_worker_takes_jobs_with_the_token_of_a_second_device() {
    let house = House::new();
    house.says("person add Ann --out ann");
    let device = house.json("--token-file ann person add-device attic --out attic");
    let key = device["key"].as_str().unwrap();
    house.ends(&format!("role add worker {key}"), 2, "is a device of ann");
    house.ends(&format!("grant {key} sys/jobs.claim"), 2, "is a device of ann");
    house.says("role add worker ann");
    assert!(house.says(&format!("access --of {key}")).contains("jobs.claim"));

    house.user.write("worker.toml", "[worker.commands.nothing]\nrun = ['true']");
    let _worker = Running::of(
        house.command("--token-file attic worker worker.toml --dir jobs").spawn().unwrap(),
    );
    house.job_when(house.submit("nothing"), "done");
}
