//! The archive of 34baeae, which lists its reads in `expected/reads.json`, each with the release's answer.

use super::{
    archive::{by, read_json, restored, start_with_s3, unpacked},
    s3,
};
use althing_harness::{House, until};
use data_encoding::HEXLOWER;
use ring::digest::{SHA256, digest};
use serde::Deserialize;
use serde_json::{Map, Value, json};

const ARCHIVE: &str = "34baeae/data.tar.gz";

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Read {
    name: String,
    #[serde(rename = "as")]
    form: String,
    args: Vec<String>,
    token: Option<String>,
    bucket: String,
    key: String,
    /// Whether its lists may have gained items.
    grows: bool,
    not_after_restore: bool,
}

impl Read {
    /// The answer of this version, in the form of the expected one.
    fn answer(&self, house: &House, s3_address: &str) -> Value {
        if self.form == "s3" {
            return self.object(house, s3_address);
        }
        let mut command =
            house.command(&self.token.as_ref().map_or(String::new(), |it| by(it, "")));
        // The command `capsule` is called `file` now.
        command.args(self.args.iter().map(|arg| if arg == "capsule" { "file" } else { arg }));
        let output = command.output().unwrap();
        if self.form == "exit" {
            return json!(output.status.code());
        }
        assert!(output.status.success(), "{}: {output:?}", self.name);
        let text = String::from_utf8_lossy(&output.stdout);
        let parse = |text: &str| serde_json::from_str::<Value>(text).unwrap();
        match self.form.as_str() {
            "text" => json!(text),
            "json" => parse(&text),
            "lines" => text.lines().map(parse).collect(),
            "digest" => size_and_hash(&output.stdout),
            other => panic!("{}: unknown form {other}", self.name),
        }
    }

    fn object(&self, house: &House, s3_address: &str) -> Value {
        let url = format!("{s3_address}/{}/{}", self.bucket, self.key.replace(' ', "%20"));
        let s3::Response { headers, body } = s3::get(&house.user, &url);
        let metadata = headers.as_object().unwrap().iter().filter_map(|(name, values)| {
            Some((name.strip_prefix("x-amz-meta-")?.to_owned(), values[0].clone()))
        });
        let mut object = size_and_hash(&body);
        object["ETag"] = headers["etag"][0].clone();
        object["ContentType"] = headers["content-type"][0].clone();
        object["Metadata"] = Map::from_iter(metadata).into();
        object
    }

    /// Whether `now` has all of `then`. It may have more fields.
    fn is_kept(&self, then: &Value, now: &Value) -> bool {
        match (then, now) {
            (Value::Object(then), Value::Object(_)) => {
                then.iter().all(|(name, then)| self.is_kept(then, &now[name]))
            }
            (Value::Array(then), Value::Array(now)) if self.grows => {
                then.iter().all(|then| now.iter().any(|now| self.is_kept(then, now)))
            }
            (Value::Array(then), Value::Array(now)) => {
                then.len() == now.len()
                    && then.iter().zip(now).all(|(then, now)| self.is_kept(then, now))
            }
            _ => then == now,
        }
    }
}

fn size_and_hash(bytes: &[u8]) -> Value {
    json!({"bytes": bytes.len(), "sha256": HEXLOWER.encode(digest(&SHA256, bytes).as_ref())})
}

fn reads(house: &House) -> Vec<Read> {
    serde_json::from_value(read_json(&house.user, "expected/reads.json")).unwrap()
}

fn check_reads(house: &House, s3_address: &str, reads: &[Read]) {
    assert!(reads.len() > 50, "{}", reads.len());
    until("the alarm is a record", || {
        (!house.says("actor list").contains(".althing/alarms/freezer")).then_some(())
    });
    let mut changed = Vec::new();
    for read in reads {
        let then = read_json(&house.user, &format!("expected/{}.json", read.name));
        let now = read.answer(house, s3_address);
        if !read.is_kept(&then, &now) {
            changed.push(format!("{}:\n  then {then}\n  now  {now}", read.name));
        }
    }
    assert!(changed.is_empty(), "{}", changed.join("\n"));
}

fn check_lease_ends(house: &House) {
    until("the lease takes its key along", || {
        (house.run("kv get /printer/holder").code == 3).then_some(())
    });
    house.says("kv get /printer/last");
}

fn check_job_finishes(house: &House) {
    let [token, config] = ["tokens/attic.token", "worker.toml"].map(|name| house.user.path(name));
    let token = token.to_str().unwrap();
    let config = config.to_str().unwrap();
    let worker = ["--token-file", token, "worker", config, "--label", "gpu=yes"];
    let _worker = house.user.start_for_people(&worker);
    house.job_when(2, "done");
    assert_eq!(
        house.says("file get /results/waiting/a.txt.up"),
        house.says("file get /results/done/a.txt.up")
    );
}

#[test]
fn data_opens_whole() {
    let (house, s3_address) = start_with_s3(unpacked(ARCHIVE));
    check_reads(&house, &s3_address, &reads(&house));
    check_lease_ends(&house);
    check_job_finishes(&house);
}

#[test]
fn backup_restores() {
    let (house, s3_address) = start_with_s3(restored(ARCHIVE));
    let mut reads = reads(&house);
    reads.retain(|read| !read.not_after_restore);
    check_reads(&house, &s3_address, &reads);
    check_lease_ends(&house);
    check_job_finishes(&house);
}

#[test]
fn first_backup_restores() {
    let user = unpacked(ARCHIVE);
    let [data, backup, words] = ["data", "backup/", "words.txt"].map(|name| user.path(name));
    std::fs::remove_dir_all(data).unwrap();
    let backup = backup.to_str().unwrap();
    user.says(&["restore", backup, "--words", words.to_str().unwrap(), "--id", "1"]);
    let (house, _) = start_with_s3(user);
    assert_eq!(house.says("kv get /notes/first").trim_end(), "second");
    assert_eq!(house.json("log verify")["agrees"], true);
}

#[test]
fn saved_snapshot_restores() {
    let user = unpacked(ARCHIVE);
    user.says(&["snapshot", "restore", "one", "--yes"]);
    let (house, _) = start_with_s3(user);
    assert_eq!(house.says("kv get /notes/first").trim_end(), "second");
    let small = size_and_hash(&house.bytes("file get /files/small.txt"));
    assert_eq!(small, read_json(&house.user, "expected/capsule-small.json"));
}
