//! A node's labels, by which others can select it. Some are detected, others configured.

use althing_address::HTTPS_LABEL;
use althing_operations::memory::Memory;
use althing_protocol::{Error, PublicKey, Result, check_labels, limits, v1};
use std::{collections::BTreeMap, fs, thread};

/// The labels that the node detects itself.
const FOUND: [&str; 4] = ["arch", "cores", "memory", "os"];
/// The host name of this machine, unless another name is configured.
pub(crate) const HOST: &str = "host";
/// Label holding the `local` caller's public key, so that other nodes can show a name for it.
pub(crate) const LOCAL: &str = "local";
/// Label holding the worker's public key, so that other nodes can show a name for it.
pub(crate) const WORKER_KEY: &str = "worker_key";

/// Label on a node's worker that holds the node's member id.
pub(crate) const MEMBER_ID: &str = "member_id";

/// # Errors
/// `invalid` if a label is not allowed. The message identifies it.
pub(crate) fn check(told: &BTreeMap<String, String>) -> Result<()> {
    if let Some(name) = FOUND.iter().find(|name| told.contains_key(**name)) {
        return Err(Error::invalid(format!(
            "node.labels: {name} is detected by the node itself; leave it out, or set that label on the member, \
             which takes precedence"
        )));
    }
    let named = |e: Error| Error::invalid(format!("node.labels: {}", e.message));
    check_labels(&all(told, &[], None, true)).map_err(named)
}

/// All labels, sorted by name: the configured ones in `told`, and the detected ones. `keys` are the node's keys by
/// label, and `https` is its address for clients. `keeps` offers to store capsules.
pub(crate) fn all(
    told: &BTreeMap<String, String>,
    keys: &[(&str, Option<PublicKey>)],
    https: Option<&str>,
    keeps: bool,
) -> Vec<v1::Label> {
    let mut labels = told.clone();
    labels.extend(found());
    // Names are added last and only if there is room: they are a convenience, and must not displace a configured label.
    let keys = keys.iter().map(|(name, key)| (*name, key.map(|key| key.to_string())));
    let capsules = if keeps { althing_capsules::KEEPS } else { althing_capsules::PASSES };
    let first = [(althing_capsules::LABEL, Some(capsules.to_owned())), (HOST, host_name())];
    for (name, value) in
        first.into_iter().chain(keys).chain([(HTTPS_LABEL, https.map(str::to_owned))])
    {
        if let Some(value) = value.filter(|_| labels.len() < limits::LABELS_MAX) {
            labels.entry(name.to_owned()).or_insert(value);
        }
    }
    v1::Label::list(labels)
}

/// Adds the label for the file disk's size. Needs two free label slots, because other members then also expect a free
/// space label.
pub(crate) fn with_disk_size(mut labels: Vec<v1::Label>, bytes: u64) -> Vec<v1::Label> {
    let name = althing_capsules::SIZE_LABEL;
    if labels.len() + 2 <= limits::LABELS_MAX
        && let Err(at) = labels.binary_search_by(|label| label.name.as_str().cmp(name))
    {
        labels.insert(at, v1::Label { name: name.into(), value: bytes.to_string() });
    }
    labels
}

fn found() -> impl Iterator<Item = (String, String)> {
    let cores = thread::available_parallelism().ok();
    let found = [
        ("arch", Some(std::env::consts::ARCH.to_owned())),
        ("cores", cores.map(|cores| cores.to_string())),
        ("memory", Memory::now().map(|memory| (memory.limit_bytes >> 20).to_string())),
        ("os", Some(std::env::consts::OS.to_owned())),
    ];
    found.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?)))
}

/// Returns this machine's auto-detected labels, for use without a node.
pub fn machine_labels() -> BTreeMap<String, String> {
    found().chain(host_name().map(|name| (HOST.to_owned(), name))).collect()
}

/// The name of this machine: the label `name` or `host` in `told`, else the host name.
pub fn machine_name(told: &BTreeMap<String, String>) -> String {
    let mut names = ["name", HOST].into_iter().filter_map(|label| Some(told.get(label)?.trim()));
    let name = names.find(|name| !name.is_empty()).map(str::to_owned);
    name.or_else(host_name).unwrap_or_else(|| "machine".into())
}

pub(crate) fn host_name() -> Option<String> {
    let name = fs::read_to_string("/proc/sys/kernel/hostname").ok()?;
    let name = name.trim();
    let fits = (1..=limits::LABEL_VALUE_BYTES_MAX).contains(&name.len());
    (fits && !name.contains(char::is_control)).then(|| name.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_combine_detected_and_configured_values() {
        let told = BTreeMap::from([("gpu".to_owned(), "yes".to_owned())]);
        check(&told).unwrap();
        let all = all(&told, &[], None, true);
        let value = |name: &str| all.iter().find(|label| label.name == name).unwrap().value.clone();
        assert_eq!((value("gpu"), value("arch")), ("yes".into(), std::env::consts::ARCH.into()));
        assert!(value("cores").parse::<u64>().unwrap() > 0);
        if cfg!(target_os = "linux") {
            assert!(value("memory").parse::<u64>().unwrap() > 16);
        }
        let named =
            self::all(&BTreeMap::from([("host".to_owned(), "attic".to_owned())]), &[], None, true);
        assert!(named.iter().any(|label| (&*label.name, &*label.value) == ("host", "attic")));
        let many = (0..12).map(|n| (format!("l{n}"), String::new())).collect();
        assert_eq!(self::all(&many, &[], None, true).len(), limits::LABELS_MAX);
        assert!(all.is_sorted_by(|a, b| a.name < b.name));
    }

    #[test]
    fn error_identifies_the_invalid_label() {
        for (name, value) in [("os", "plan9"), ("", "x"), ("gpu", &"x".repeat(10_000))] {
            let told = BTreeMap::from([(name.to_owned(), value.to_owned())]);
            let error = check(&told).unwrap_err();
            assert!(error.message.starts_with("node.labels: "), "{error}");
        }
    }
}
