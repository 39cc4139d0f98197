//! Per-job resource limits using cgroup v2.
//!
//! A writable cgroup may still belong to systemd or to a terminal. So the worker changes only its own group, and
//! only if the group is marked as delegated and has no other process.

use crate::CommandSettings;
use althing_protocol::{Error, Result};
use std::{
    fs, io,
    path::{Path, PathBuf},
};

/// The attributes that systemd sets for `Delegate=yes`.
const MARKS: [&str; 2] = ["user.delegate", "trusted.delegate"];

/// The worker's delegated group.
#[derive(Clone, Debug)]
pub(super) struct Cgroups {
    dir: PathBuf,
    /// Whether the `memory` controller is available. Raspberry Pi OS boots without it, but process limits still work.
    limits_memory: bool,
}

/// The group of one attempt.
pub(super) struct Cgroup(PathBuf);

impl Cgroups {
    /// Finds this process's delegated cgroup, or explains why there is none.
    pub(super) fn find() -> Result<Self, String> {
        let membership = read(Path::new("/proc/self"), "cgroup");
        Self::adopt(delegated(Path::new("/sys/fs/cgroup"), &membership)?, std::process::id())
    }

    pub(super) fn adopt(dir: PathBuf, pid: u32) -> Result<Self, String> {
        let controllers = read(&dir, "cgroup.controllers");
        let is_offered = |name: &str| controllers.split_whitespace().any(|one| one == name);
        if !is_offered("pids") {
            return Err("the worker's group lacks the controller pids".into());
        }
        let limits_memory = is_offered("memory");
        let pid = pid.to_string();
        if read(&dir, "cgroup.procs").trim() != pid {
            return Err("other processes share the worker's group".into());
        }
        // Move to a leaf, since a cgroup that enables controllers for children cannot contain processes.
        let leaf = dir.join("worker");
        let enable = if limits_memory { "+memory +pids" } else { "+pids" };
        fs::create_dir_all(&leaf)
            .and_then(|()| fs::write(leaf.join("cgroup.procs"), pid))
            .and_then(|()| fs::write(dir.join("cgroup.subtree_control"), enable))
            .map_err(|error| format!("{}: {error}", dir.display()))?;
        Ok(Self { dir, limits_memory })
    }

    /// Describes which limits are enforced, for the owner.
    pub(super) fn note(&self) -> &'static str {
        if self.limits_memory {
            "cgroup v2 limits memory and processes of each job"
        } else {
            "cgroup v2 limits the processes of each job, but not their total memory: the worker's \
             group lacks the controller memory; on a Raspberry Pi, add cgroup_enable=memory to \
             /boot/firmware/cmdline.txt and reboot"
        }
    }

    pub(super) fn make(&self, name: &str, settings: &CommandSettings) -> Result<Cgroup> {
        let group = Cgroup(self.dir.join(name));
        let memory_bytes_max = settings.memory_bytes_max.filter(|_| self.limits_memory);
        group.limit(memory_bytes_max, settings.processes_max).map_err(|error| {
            Error::unavailable(format!("cgroup {}: {error}", group.0.display()))
        })?;
        Ok(group)
    }
}

/// Resolves the `/proc/self/cgroup` text `membership` under `root`. Fails unless the cgroup is delegated.
pub(super) fn delegated(root: &Path, membership: &str) -> Result<PathBuf, String> {
    let own = membership.lines().find_map(|line| line.strip_prefix("0::/"));
    let own = own.map(|own| root.join(own)).filter(|dir| dir.join("cgroup.controllers").exists());
    let dir = own.ok_or("this machine does not use cgroup v2")?;
    let is_set = |mark: &str| {
        let mut value = [0; 1];
        rustix::fs::getxattr(&dir, mark, &mut value[..]).is_ok() && value == *b"1"
    };
    if !MARKS.into_iter().any(is_set) {
        return Err("the worker's group is not delegated; give its service Delegate=yes".into());
    }
    Ok(dir)
}

impl Cgroup {
    fn limit(&self, memory_bytes_max: Option<u64>, processes_max: Option<u64>) -> io::Result<()> {
        let set = |file: &str, value: u64| fs::write(self.0.join(file), value.to_string());
        fs::create_dir(&self.0)?;
        if let Some(bytes) = memory_bytes_max {
            set("memory.max", bytes)?;
            set("memory.oom.group", 1)?;
            // A kernel without swap lacks the file.
            let _ = set("memory.swap.max", 0);
        }
        processes_max.map_or(Ok(()), |count| set("pids.max", count))
    }

    /// Returns the path of `cgroup.procs`. A process joins by writing `0` to it.
    pub(super) fn entrance(&self) -> PathBuf {
        self.0.join("cgroup.procs")
    }

    pub(super) fn ran_out_of_memory(&self) -> bool {
        let events = read(&self.0, "memory.events");
        events.lines().filter_map(|line| line.strip_prefix("oom_kill ")).any(|count| count != "0")
    }
}

impl Drop for Cgroup {
    fn drop(&mut self) {
        // The warden has usually emptied the group. If not, it is removed along with the worker's service.
        let _ = fs::write(self.0.join("cgroup.kill"), "1");
        let _ = fs::remove_dir(&self.0);
    }
}

fn read(dir: &Path, file: &str) -> String {
    fs::read_to_string(dir.join(file)).unwrap_or_default()
}
