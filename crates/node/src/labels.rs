//! What a node says of itself, so that others can choose it: what it finds out, and what it is told.

use althing_protocol::{Error, PublicKey, Result, check_labels, limits, v1};
use std::{collections::BTreeMap, fs, thread};

/// What the node finds out itself.
const FOUND: [&str; 4] = ["arch", "cores", "memory", "os"];
/// The host name of this machine, unless the node is told another name.
pub(crate) const HOST: &str = "host";
/// The public key of this machine's caller `local`, so that other nodes can name it.
pub(crate) const LOCAL: &str = "local";

/// `HOST:PORT` at which clients on other machines reach this node by HTTPS.
pub(crate) const HTTPS: &str = "https";

/// # Errors
/// `invalid`, naming the label.
pub(crate) fn check(told: &BTreeMap<String, String>) -> Result<()> {
    if let Some(name) = FOUND.iter().find(|name| told.contains_key(**name)) {
        return Err(Error::invalid(format!(
            "node.labels: {name} is what the node finds out itself; leave it out, or give the member \
             another one, which counts more"
        )));
    }
    let named = |e: Error| Error::invalid(format!("node.labels: {}", e.message));
    check_labels(&all(told, None, None, true)).map_err(named)
}

/// The labels by name: those that this node is `told`, and those that it finds out. `local` is the key of
/// its caller of that name, `https` its address for clients. `keeps` offers a copy of the capsules.
pub(crate) fn all(
    told: &BTreeMap<String, String>,
    local: Option<PublicKey>,
    https: Option<&str>,
    keeps: bool,
) -> Vec<v1::Label> {
    let mut labels = told.clone();
    let mut add = |name: &str, value: String| labels.insert(name.to_owned(), value);
    add("arch", std::env::consts::ARCH.to_owned());
    add("os", std::env::consts::OS.to_owned());
    if let Ok(cores) = thread::available_parallelism() {
        add("cores", cores.to_string());
    }
    if let Some(mib) = memory_mib() {
        add("memory", mib.to_string());
    }
    // Names come last and yield: they are a help, and no label that a person gave may be lost to them.
    let local = local.map(|key| key.to_string());
    let capsules = if keeps { althing_capsules::KEEPS } else { althing_capsules::PASSES };
    let found = [
        (althing_capsules::LABEL, Some(capsules.to_owned())),
        (HOST, host_name()),
        (LOCAL, local),
        (HTTPS, https.map(str::to_owned)),
    ];
    for (name, value) in found {
        if let Some(value) = value.filter(|_| labels.len() < limits::LABELS_MAX) {
            labels.entry(name.to_owned()).or_insert(value);
        }
    }
    labels.into_iter().map(|(name, value)| v1::Label { name, value }).collect()
}

/// The host name of this machine.
pub(crate) fn host_name() -> Option<String> {
    let name = fs::read_to_string("/proc/sys/kernel/hostname").ok()?;
    let name = name.trim();
    let fits = (1..=limits::LABEL_VALUE_BYTES_MAX).contains(&name.len());
    (fits && !name.contains(char::is_control)).then(|| name.to_owned())
}

/// All of this machine's memory, where the system says it in `/proc`.
fn memory_mib() -> Option<u64> {
    let text = fs::read_to_string("/proc/meminfo").ok()?;
    let total = text.lines().find_map(|line| line.strip_prefix("MemTotal:"))?;
    let kib: u64 = total.trim().strip_suffix("kB")?.trim().parse().ok()?;
    Some(kib / 1_024)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn labels_are_those_of_the_machine_and_those_it_is_told() {
        let told = BTreeMap::from([("gpu".to_owned(), "yes".to_owned())]);
        check(&told).unwrap();
        let all = all(&told, None, None, true);
        let value = |name: &str| all.iter().find(|label| label.name == name).unwrap().value.clone();
        assert_eq!((value("gpu"), value("arch")), ("yes".into(), std::env::consts::ARCH.into()));
        assert!(value("cores").parse::<u64>().unwrap() > 0);
        if cfg!(target_os = "linux") {
            assert!(value("memory").parse::<u64>().unwrap() > 16);
        }
        let named =
            self::all(&BTreeMap::from([("host".to_owned(), "attic".to_owned())]), None, None, true);
        assert!(named.iter().any(|label| (&*label.name, &*label.value) == ("host", "attic")));
        let many = (0..12).map(|n| (format!("l{n}"), String::new())).collect();
        assert_eq!(self::all(&many, None, None, true).len(), limits::LABELS_MAX);
        assert!(all.is_sorted_by(|a, b| a.name < b.name));
    }

    #[test]
    fn what_cannot_be_said_is_refused_by_name() {
        for (name, value) in [("os", "plan9"), ("", "x"), ("gpu", &"x".repeat(10_000))] {
            let told = BTreeMap::from([(name.to_owned(), value.to_owned())]);
            let error = check(&told).unwrap_err();
            assert!(error.message.starts_with("node.labels: "), "{error}");
        }
    }
}
