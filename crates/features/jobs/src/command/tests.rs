use super::{cgroup::delegated, *};
use proptest::{prelude::*, test_runner::RngSeed};
use serde_json::{Value, json};
use std::{
    fs,
    os::unix::fs::symlink,
    path::{Component, Path},
};

fn template(text: &str) -> Result<Template> {
    Template::parse(&toml::from_str(text).unwrap())
}

fn spec(arguments: &Value, inputs: &[&str]) -> v1::JobSpec {
    let arguments = arguments.to_string();
    let places = vec!["/to/".into()];
    let inputs = inputs.iter().map(|path| path.to_string()).collect();
    v1::JobSpec { arguments, inputs, places, ..Default::default() }
}

fn words(text: &str, arguments: &Value, inputs: &[&str]) -> Result<Vec<String>> {
    let line = template(text).unwrap().fill(7, &spec(arguments, inputs), Path::new("/dir"))?;
    Ok(line.words.into_iter().map(|word| word.into_string().unwrap()).collect())
}

#[test]
fn placeholders_are_filled() {
    let text = r#"run = ["p", "{inputs}", "{{{n}}}", "", "--to={out}/{stem}-{job}.png"]
        arguments.n = { type = "integer", default = 3 }"#;
    assert_eq!(
        words(text, &json!({}), &["/a/-x [0].tar.gz", "/b/é"]).unwrap(),
        ["/dir/in/0/_-x__0_.tar.gz", "/dir/in/1/é", "{3}", "", "--to=/dir/out/-x [0].tar-7.png"]
    );
    assert!(words(text, &json!({}), &[]).unwrap_err().message.contains("one or more"));
    assert!(words(text, &json!({"m": 1}), &["/a"]).unwrap_err().message.contains("is unknown"));
}

#[test]
fn a_value_must_fit_its_declaration() {
    for (declared, value, expected) in [
        ("'integer', max = 9", json!(9.0), Ok("9")),
        ("'integer', max = 9", json!(10), Err("at most 9")),
        ("'integer'", json!(u64::MAX), Ok("18446744073709551615")),
        ("'integer'", json!(-1), Err("at least 0")),
        ("'integer'", json!(1.5), Err("type \"integer\"")),
        ("'integer'", json!("1"), Err("type \"integer\"")),
        ("'number'", json!(-0.0), Ok("0")),
        ("'number', choices = [1.0]", json!(1), Ok("1")),
        ("'boolean'", json!(false), Ok("false")),
        ("'string'", json!("Þing, day 2"), Ok("Þing, day 2")),
        ("'string'", json!("gru\u{308}n"), Ok("gru\u{308}n")),
        ("'string'", json!(""), Err("begin with")),
        ("'string'", json!("@list"), Err("begin with")),
        ("'string'", json!("file:a"), Err("use letters")),
        ("'string', choices = ['-9']", json!("-9"), Ok("-9")),
        ("'string', choices = ['-9']", json!("9"), Err("one of")),
        ("'string', pattern = '1:2|3'", json!("1:2"), Ok("1:2")),
        ("'string', pattern = '1:2|3'", json!("1:23"), Err("matches")),
    ] {
        let text = format!("run = ['p', '{{a}}']\narguments.a = {{ type = {declared} }}");
        match (words(&text, &json!({ "a": value }), &[]), expected) {
            (Ok(words), Ok(word)) => assert_eq!(words, [word]),
            (Err(error), Err(part)) => assert!(error.message.contains(part), "{error}"),
            (found, _) => panic!("{declared} with {value}: {found:?}"),
        }
    }
}

#[test]
fn unsafe_or_invalid_templates_are_rejected() {
    for (text, part) in [
        ("run = []", "must begin"),
        ("run = ['wc -l']", "each word"),
        ("run = ['./mine']", "\"./mine\" is a relative path"),
        ("run = ['{input}']", "must begin"),
        ("run = ['p', '{name}']", "a file name that starts with `-`"),
        ("run = ['p', '{out}{name}']", "slash"),
        ("run = ['p', '-i{inputs}']", "alone"),
        ("run = ['p', '{inptu}']", "not known"),
        ("run = ['p', 'a}']", "unmatched brace"),
        ("run = ['p']\nstdout = '../a'", "not a valid file name"),
        ("run = ['p']\narguments.a.type = 'string'", "is never used"),
        ("run = ['p', '{job}']\narguments.job.type = 'string'", "another name"),
        ("run = ['p', '{a}']\narguments.a = { type = 'number', min = -1 }", "negative"),
        ("run = ['p', '{a}']\narguments.a = { type = 'string', max = 1 }", "only to numbers"),
        ("run = ['p', '{a}']\narguments.a = { type = 'string', default = 1 }", "not allowed"),
        ("run = ['p', '{a}']\narguments.a = { type = 'string', pattern = 'a)|(b' }", "pattern"),
    ] {
        let error = template(text).unwrap_err();
        assert!(error.message.contains(part), "{text}: {error}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 2_000, rng_seed: RngSeed::Fixed(1), ..Default::default() })]

    #[test]
    fn a_job_cannot_inject_an_option_or_escape_its_directory(
        value in "a?[a./ -]{0,4}",
        name in "[a.@-]{0,5}",
    ) {
        let text = "run = ['p', '{a}', '{a}./x', '{input}', '{out}/{stem}/{name}./{a}']
            arguments.a = { type = 'string', pattern = '.*' }";
        for word in words(text, &json!({ "a": value }), &[&format!("/{name}")]).unwrap_or_default() {
            let path = Path::new("/dir/tmp").join(&word);
            prop_assert!(!word.starts_with('-') && path.starts_with("/dir"), "{word}");
            prop_assert!(path.components().all(|part| part != Component::ParentDir), "{word}");
        }
    }

    #[test]
    fn any_word_can_be_escaped_and_parsing_never_panics(word in "(\\{|\\}|é|out|/){0,8}") {
        let _ = template(&format!("run = ['p', '{word}']"));
        let text = format!("run = ['p', '{}']", word.replace('{', "{{").replace('}', "}}"));
        prop_assert_eq!(words(&text, &json!({}), &[]).unwrap(), [word]);
    }
}

#[test]
fn outputs_must_be_regular_files_within_the_count_limit() {
    let dir = tempfile::tempdir().unwrap();
    let (out, link) = (dir.path().join("out"), dir.path().join("out/a/link"));
    let spec = v1::JobSpec { folder: "june".into(), ..spec(&json!({}), &[]) };
    let refusal = |out: &Path| outputs::collect(out, &spec).unwrap_err().message;
    fs::create_dir_all(out.join("a")).unwrap();
    fs::write(out.join("a/b"), "").unwrap();
    assert_eq!(outputs::collect(&out, &spec).unwrap().keys().collect::<Vec<_>>(), ["/to/june/a/b"]);
    for target in [&out.join("a/b"), dir.path()] {
        symlink(target, &link).unwrap();
        assert!(refusal(&out).contains("/a/link: is a link"));
        assert!(refusal(&link).contains("{out}: is a link"));
        fs::remove_file(&link).unwrap();
    }
    (0..128).for_each(|n| fs::write(out.join(n.to_string()), "").unwrap());
    assert!(refusal(&out).contains("more than 128 files"));
    fs::create_dir_all(dir.path().join("deep/".repeat(40))).unwrap();
    assert!(refusal(&dir.path().join("deep")).contains("32 levels"));
}

/// Uses a plain directory as a fake cgroupfs, so this checks the writes but not their effect.
#[test]
fn only_a_delegated_cgroup_without_other_processes_is_changed() {
    let root = tempfile::tempdir().unwrap();
    let own = root.path().join("own");
    let write = |file: &str, text: &str| fs::write(own.join(file), text).unwrap();
    let read = |file: &str| fs::read_to_string(own.join(file)).unwrap();
    let find = || delegated(root.path(), "1:cpu:/other\n0::/own\n");
    fs::create_dir(&own).unwrap();
    assert!(find().unwrap_err().contains("does not use cgroup v2"));
    write("cgroup.controllers", "cpu memory\n");
    assert!(find().unwrap_err().contains("not delegated"));
    // Some file systems do not support extended attributes.
    if rustix::fs::setxattr(&own, "user.delegate", b"1", rustix::fs::XattrFlags::CREATE).is_ok() {
        assert_eq!(find().unwrap(), own);
    }
    assert!(Cgroups::adopt(own.clone(), 7).unwrap_err().contains("controller pids"));
    write("cgroup.controllers", "cpu memory pids\n");
    write("cgroup.procs", "7\n8\n");
    assert!(Cgroups::adopt(own.clone(), 7).unwrap_err().contains("other processes"));
    assert_eq!(fs::read_dir(&own).unwrap().count(), 2);

    write("cgroup.procs", "7\n");
    let limits = toml::from_str("memory_bytes_max = 4096\nprocesses_max = 5").unwrap();
    let group = Cgroups::adopt(own.clone(), 7).unwrap().make("job", &limits).unwrap();
    let files = ["worker/cgroup.procs", "cgroup.subtree_control", "job/memory.max", "job/pids.max"];
    assert_eq!(files.map(read), ["7", "+memory +pids", "4096", "5"]);
    for (events, ran_out) in [("oom 1\noom_kill 0\n", false), ("oom 1\noom_kill 2\n", true)] {
        write("job/memory.events", events);
        assert_eq!(group.ran_out_of_memory(), ran_out);
    }
    drop(group);
    assert_eq!(read("job/cgroup.kill"), "1");
}

#[test]
fn process_limit_works_without_the_memory_controller() {
    let own = tempfile::tempdir().unwrap();
    let read = |file: &str| fs::read_to_string(own.path().join(file)).unwrap();
    fs::write(own.path().join("cgroup.controllers"), "cpuset cpu io pids\n").unwrap();
    fs::write(own.path().join("cgroup.procs"), "7\n").unwrap();

    let cgroups = Cgroups::adopt(own.path().into(), 7).unwrap();
    assert!(cgroups.note().contains("cgroup_enable=memory"));
    let limits = toml::from_str("memory_bytes_max = 4096\nprocesses_max = 5").unwrap();
    let _group = cgroups.make("job", &limits).unwrap();
    assert_eq!(["cgroup.subtree_control", "job/pids.max"].map(read), ["+pids", "5"]);
    assert!(!own.path().join("job/memory.max").exists());
}
