//! A hard limit on the memory of a node, as on a small board.

use std::{fs, path::PathBuf, process};

/// A cgroup with a memory limit and no swap.
pub(crate) struct Cgroup(PathBuf);

impl Cgroup {
    pub(crate) fn with_memory(limit_bytes: u64) -> Self {
        let groups = fs::read_to_string("/proc/self/cgroup").unwrap();
        let own = groups.lines().find_map(|line| line.split_once(":memory:"));
        // In cgroup v2, a group that contains processes cannot have children with limits.
        let (parent, limit, swap) = match own {
            Some((_, own)) => (format!("memory{own}"), "limit_in_bytes", "swappiness"),
            None => (".".to_owned(), "max", "swap.max"),
        };
        let dir = PathBuf::from(format!(
            "/sys/fs/cgroup/{parent}/althing-{}-{limit_bytes}",
            process::id()
        ));
        fs::create_dir(&dir).unwrap();
        fs::write(dir.join(format!("memory.{limit}")), limit_bytes.to_string()).unwrap();
        // The file does not exist on kernels without swap support.
        fs::write(dir.join(format!("memory.{swap}")), "0").ok();
        Self(dir)
    }

    pub(crate) fn launcher(&self) -> Vec<String> {
        let enter = format!(r#"echo $$ >{}/cgroup.procs && exec "$@""#, self.0.display());
        ["sh", "-c", &enter, "sh"].map(str::to_owned).to_vec()
    }

    pub(crate) fn has_killed_nothing(&self) -> bool {
        let read = |file| fs::read_to_string(self.0.join(file));
        let events = read("memory.oom_control").or_else(|_| read("memory.events")).unwrap();
        events.lines().any(|line| line == "oom_kill 0")
    }
}

impl Drop for Cgroup {
    fn drop(&mut self) {
        fs::remove_dir(&self.0).ok();
    }
}
