//! `--env`, `--success-codes`, `--log-stdout` and `--with`.

use super::install_probe;
use crate::tasks::with_worker;
use serde_json::json;

const SUBMIT: &str = "job submit probe --attempts 1 --wait";

#[test]
fn a_command_sees_only_the_variables_of_its_job() {
    let house = with_worker("commands.native.run = ['true']");
    install_probe(&house);
    house.says(&format!("{SUBMIT} --to /seen --env A=b=c --env EMPTY= -- env"));
    assert_eq!(house.says("file get /seen/stdout"), "<A=b=c><EMPTY=>");
    house.ends(&format!(r#"{SUBMIT} {{"env":{{}}}} --env A=b"#), 2, "keep one of them");
    house.ends("job submit native --env A=b", 2, "--env: is only for WASI commands");
}

#[test]
fn a_job_names_the_exit_codes_that_mean_success() {
    let house = with_worker("");
    install_probe(&house);
    house.put("/a", "sat");
    let submit = format!("{SUBMIT} --input /a --success-codes 10,20");
    house.ends(&format!("{submit} -- exit 20"), 0, "SAT");
    house.ends(&format!("{submit} -- exit 1"), 8, "exited with code 1");
    house.ends(&format!("{submit} -- exit 0"), 8, "exited with code 0");
    house.ends(&format!("{submit} --to /b -- starve"), 8, "bytes of memory");
    house.ends(&format!("{SUBMIT} --success-codes 126"), 2, "125");
    // A job has only the arguments whose flags were given.
    let plain = house.submit("probe -- env");
    assert_eq!(house.job_when(plain, "done")["arguments"], json!({ "args": ["env"] }));
}

#[test]
fn stdout_that_was_meant_for_a_file_is_logged_only_on_request() {
    let house = with_worker("");
    install_probe(&house);
    house.put("/diary", "secret");
    let submit = format!("{SUBMIT} --input /diary --to /loud");
    house.ends(&format!("{submit} -- exit 1"), 8, "exited with code 1");
    let log = house.says("job logs 1");
    assert!(log.contains("--log-stdout") && !log.contains("SECRET"), "{log}");
    house.ends(&format!("{submit} --log-stdout -- exit 1"), 8, "exited with code 1");
    house.ends("job logs 2", 0, "[stdout]\nSECRET");
}

#[test]
fn map_gives_each_job_the_fixed_inputs_and_runs_again_when_they_change() {
    let house = with_worker("");
    install_probe(&house);
    house.put("/letters/ann", "ann");
    house.put("/letters/greeting", "dear ");
    house.put("/styles/en/title", "dr ");
    let map = |flags: &str| {
        format!(
            "job map probe --over /letters --to /sent --with /letters/greeting --with /styles=/share \
             --attempts 1 {flags} -- join /in/letters/greeting /share/en/title"
        )
    };
    house.ends(&map(""), 0, "1 input, 1 new job: 1 done");
    assert_eq!(house.says("file get /sent/ann"), "DEAR DR ANN");
    house.ends("job logs 1", 0, "has printed nothing");
    house.ends(&map(""), 0, "0 new jobs");

    house.says("job pause");
    for title in ["ms ", "prof "] {
        house.put("/styles/en/title", title);
        house.ends(&map("--no-wait"), 0, "1 new job");
    }
    assert_eq!(house.json("job show 2")["state"], "cancelled");
    house.says("job resume");
    house.says(&map(""));
    assert_eq!(house.says("file get /sent/ann"), "DEAR PROF ANN");

    house.ends(&map("--with /missing"), 3, "--with /missing");
    house.ends(&map("--with /letters"), 2, "includes the input /letters");
}
