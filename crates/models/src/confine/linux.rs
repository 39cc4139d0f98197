//! Takes files, sockets and other processes away from a worker, by two independent means.

use althing_models_wire::Confinement;
use landlock::{
    ABI, Access, AccessFs, AccessNet, Ruleset, RulesetAttr, RulesetError, RulesetStatus, Scope,
};
use seccompiler::{
    BackendError, BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition,
    SeccompFilter, SeccompRule,
};
use std::{collections::BTreeMap, env, process};

/// An older kernel enforces as much of this version as it knows.
const LANDLOCK: ABI = ABI::V6;

/// What it takes to compute, and to use the pipes that are open already.
const ALLOWED: [libc::c_long; 28] = [
    libc::SYS_read,
    libc::SYS_write,
    libc::SYS_writev,
    libc::SYS_close,
    libc::SYS_brk,
    libc::SYS_madvise,
    libc::SYS_mmap,
    libc::SYS_mprotect,
    libc::SYS_mremap,
    libc::SYS_munmap,
    libc::SYS_futex,
    libc::SYS_rseq,
    libc::SYS_sched_getaffinity,
    libc::SYS_sched_yield,
    libc::SYS_set_robust_list,
    libc::SYS_clock_gettime,
    libc::SYS_clock_nanosleep,
    libc::SYS_nanosleep,
    libc::SYS_getpid,
    libc::SYS_gettid,
    libc::SYS_getrandom,
    libc::SYS_restart_syscall,
    libc::SYS_rt_sigaction,
    libc::SYS_rt_sigprocmask,
    libc::SYS_rt_sigreturn,
    libc::SYS_sigaltstack,
    libc::SYS_exit,
    libc::SYS_exit_group,
];

/// Restricts this thread, and those that it starts, as far as the kernel can.
pub(super) fn restrict() -> Confinement {
    let landlock = apply_landlock().is_ok_and(|status| status != RulesetStatus::NotEnforced);
    let seccomp = filter().is_ok_and(|filter| seccompiler::apply_filter(&filter).is_ok());
    Confinement { landlock, seccomp }
}

/// Without rules, each kind of access that is handled is refused.
fn apply_landlock() -> Result<RulesetStatus, RulesetError> {
    let ruleset = Ruleset::default()
        .handle_access(AccessFs::from_all(LANDLOCK))?
        .handle_access(AccessNet::from_all(LANDLOCK))?
        .scope(Scope::from_all(LANDLOCK))?;
    Ok(ruleset.create()?.restrict_self()?.ruleset)
}

fn filter() -> Result<BpfProgram, BackendError> {
    let first_argument = |comparison, value| {
        let condition = SeccompCondition::new(0, SeccompCmpArgLen::Dword, comparison, value)?;
        SeccompRule::new(vec![condition]).map(|rule| vec![rule])
    };
    let thread = libc::CLONE_THREAD as u64;
    let mut rules = BTreeMap::from(ALLOWED.map(|call| (call, Vec::new())));
    rules.extend([
        // Threads but no processes, and only its own limits and signals.
        (libc::SYS_clone, first_argument(SeccompCmpOp::MaskedEq(thread), thread)?),
        (libc::SYS_prlimit64, first_argument(SeccompCmpOp::Eq, 0)?),
        (libc::SYS_tgkill, first_argument(SeccompCmpOp::Eq, process::id().into())?),
    ]);
    // With this error, the C library falls back from `clone3`, whose flags a filter cannot see.
    let refusal = SeccompAction::Errno(libc::ENOSYS.cast_unsigned());
    SeccompFilter::new(rules, refusal, SeccompAction::Allow, env::consts::ARCH.try_into()?)?
        .try_into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{
        fs,
        net::{TcpListener, TcpStream, UdpSocket},
        os::unix::net::UnixDatagram,
        process::Command,
        thread,
    };

    #[test]
    fn a_confined_worker_reaches_neither_the_key_of_its_node_nor_a_socket() {
        let data = tempfile::tempdir().unwrap();
        let key = data.path().join("node.key");
        fs::write(&key, "secret").unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let attempts = || {
            [
                fs::read(&key).is_ok(),
                fs::write(data.path().join("planted"), "").is_ok(),
                fs::read_dir(data.path()).is_ok(),
                TcpStream::connect(address).is_ok(),
                UdpSocket::bind("127.0.0.1:0").is_ok(),
                UnixDatagram::unbound().is_ok(),
                Command::new("true").status().is_ok(),
            ]
        };
        assert_eq!(attempts(), [true; 7]);
        thread::scope(|scope| {
            scope.spawn(|| {
                assert!(restrict().seccomp);
                assert_eq!(attempts(), [false; 7]);
                assert_eq!(scope.spawn(attempts).join().unwrap(), [false; 7]);
            });
        });
    }
}
