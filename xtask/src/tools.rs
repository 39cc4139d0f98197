//! The tools that builds and tests need. `xtask` installs a missing one into `target/tools` if that works without
//! root, and otherwise from Debian's packages.

pub(crate) mod conda;
pub(crate) mod debian;
pub(crate) mod model;
pub(crate) mod node;
pub(crate) mod python;
pub(crate) mod rust;
mod wasi;

use crate::{
    Result, browser,
    checkout::{at, lock, root},
    test::neighbours,
};
use std::{
    collections::BTreeMap,
    env,
    ffi::OsString,
    fs,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::Command,
};

pub(crate) struct Tool {
    pub(crate) name: &'static str,
    /// Installs the tool if missing. Errors explain how to fix the problem.
    pub(crate) provide: fn() -> Result<()>,
}

pub(crate) const NODE: Tool = Tool { name: "Node.js", provide: node::provide };
pub(crate) const PYTHON: Tool = Tool { name: "Python", provide: python::provide };
pub(crate) const RUST_WASM: Tool = Tool {
    name: "Rust for WebAssembly",
    provide: || rust::provide_target("wasm32-unknown-unknown"),
};
pub(crate) const RUST_WASI: Tool =
    Tool { name: "Rust for WASI 0.2", provide: || rust::provide_target("wasm32-wasip2") };
pub(crate) const NEXTEST: Tool = Tool { name: "nextest", provide: rust::provide_nextest };
pub(crate) const MICROMAMBA: Tool = Tool { name: "micromamba", provide: conda::provide };
pub(crate) const WASI: Tool = Tool { name: "compilers and tools for WASI", provide: wasi::provide };
pub(crate) const MODELS: Tool = Tool { name: "the models", provide: model::provide };
pub(crate) const CHROMIUM: Tool = Tool { name: "Chromium", provide: browser::provide };
pub(crate) const WEBKIT: Tool = Tool {
    name: "WebKit",
    provide: || {
        debian::provide_programs(&["WebKitWebDriver", "Xvfb"], &["webkit2gtk-driver", "xvfb"])
    },
};
pub(crate) const PHONE: Tool =
    Tool { name: "the test phone's programs", provide: neighbours::provide_phone };
pub(crate) const CLANG: Tool = Tool {
    name: "clang and wabt",
    provide: || {
        debian::provide_programs(&["clang", "wasm-ld", "wat2wasm"], &["clang", "lld", "wabt"])
    },
};
pub(crate) const UTILITIES: Tool = Tool {
    name: "curl, pgrep and script",
    provide: || {
        debian::provide_programs(&["curl", "pgrep", "script"], &["curl", "procps", "bsdutils"])
    },
};
pub(crate) const IP: Tool =
    Tool { name: "ip", provide: || debian::provide_programs(&["ip"], &["iproute2"]) };
/// Includes the time zones and certificates that go into the container image.
pub(crate) const BUILDAH: Tool = Tool {
    name: "buildah",
    provide: || {
        let files = ["buildah", "/usr/share/zoneinfo/UTC", "/etc/ssl/certs/ca-certificates.crt"];
        debian::provide_programs(&files, &["buildah", "tzdata", "ca-certificates"])
    },
};
pub(crate) const PODMAN: Tool = Tool {
    name: "podman",
    provide: || {
        let programs = ["podman", "runc", "iptables"];
        debian::provide_programs(&programs, &programs)
    },
};
pub(crate) const PROXIES: Tool = Tool {
    name: "nginx and Caddy",
    provide: || debian::provide_programs(&["nginx", "caddy"], &["nginx", "caddy"]),
};
pub(crate) const MOSQUITTO: Tool = Tool {
    name: "Mosquitto",
    provide: || {
        debian::provide_programs(
            &["mosquitto", "mosquitto_sub"],
            &["mosquitto", "mosquitto-clients"],
        )
    },
};
pub(crate) const DOVECOT: Tool = Tool {
    name: "Dovecot",
    provide: || debian::provide_programs(&["/usr/lib/dovecot/imap-login"], &["dovecot-imapd"]),
};
pub(crate) const JAVA: Tool = Tool {
    name: "Java",
    provide: || debian::provide_programs(&["javac"], &["default-jdk-headless"]),
};
pub(crate) const PROMETHEUS: Tool = Tool {
    name: "Prometheus",
    provide: || debian::provide_programs(&["prometheus"], &["prometheus"]),
};
/// Debian's rclone and restic, which are years old but widely used.
pub(crate) const S3_CLIENTS: Tool = Tool {
    name: "S3 clients",
    provide: || {
        let programs = ["curl", "fusermount3", "rclone", "restic", "s3cmd"];
        debian::provide_programs(&programs, &["curl", "fuse3", "rclone", "restic", "s3cmd"])
    },
};
pub(crate) const WEBDAV_CLIENTS: Tool = Tool {
    name: "WebDAV clients",
    provide: || {
        let programs = ["cadaver", "litmus", "rclone"];
        debian::provide_programs(&programs, &programs)?;
        let mounts =
            ["davfs2", "dbus-daemon", "dbus-session-bus-common", "gvfs-backends", "libglib2.0-bin"];
        let advice = format!("the drive's tests need `apt-get install {}`", mounts.join(" "));
        debian::provide(&mounts, &advice)
    },
};

/// Tools that could not be installed, each with instructions for fixing that.
#[derive(Default)]
pub(crate) struct Missing(BTreeMap<&'static str, String>);

impl Missing {
    pub(crate) fn remedy(&self, tool: &Tool) -> Option<&str> {
        self.0.get(tool.name).map(String::as_str)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// Checks each of `tools` once, installs what it can, and prints the results.
pub(crate) fn provide<'a>(tools: impl IntoIterator<Item = &'a Tool>) -> Missing {
    // Create the folder early, because a build without Node.js watches only existing `PATH` folders for its
    // installation. Errors are reported later, when installing.
    let _ = fs::create_dir_all(folder().join("bin"));
    let mut checked = Vec::new();
    let mut missing = Missing::default();
    for tool in tools {
        if checked.contains(&tool.name) {
            continue;
        }
        checked.push(tool.name);
        match (tool.provide)() {
            Ok(()) => eprintln!("    ready    {}", tool.name),
            Err(remedy) => {
                eprintln!("    MISSING  {remedy}");
                missing.0.insert(tool.name, remedy);
            }
        }
    }
    missing
}

/// `PATH`, with the programs that `xtask` has installed in front.
pub(crate) fn path() -> OsString {
    let path = env::var_os("PATH").unwrap_or_default();
    let own = folder().join("bin");
    let others = env::split_paths(&path).filter(|dir| *dir != own);
    env::join_paths([own.clone()].into_iter().chain(others)).unwrap_or_else(|_| path.clone())
}

/// A command that finds `program` on [`path`].
pub(crate) fn command(program: &str) -> Command {
    let mut command = Command::new(program);
    command.env("PATH", path());
    command
}

pub(crate) fn folder() -> PathBuf {
    root().join("target/tools")
}

/// Runs `install` unless it has already succeeded, and returns the tool's folder.
pub(crate) fn install_once(
    name: &str,
    install: impl FnOnce(&Path) -> Result<()>,
) -> Result<PathBuf> {
    let dir = folder().join(name);
    let complete = dir.join(".complete");
    let _turn = lock(&folder().join(format!("{name}.lock")))?;
    if !complete.exists() {
        if dir.exists() {
            fs::remove_dir_all(&dir).map_err(at(&dir))?;
        }
        install(&dir)?;
        fs::write(&complete, "").map_err(at(&complete))?;
    }
    Ok(dir)
}

/// Links only `programs` into [`path`], so that other files in `from` do not shadow the user's programs.
fn link(from: &Path, programs: &[&str]) -> Result<()> {
    let bin = folder().join("bin");
    fs::create_dir_all(&bin).map_err(at(&bin))?;
    for program in programs {
        let link = bin.join(program);
        if link.is_symlink() {
            fs::remove_file(&link).map_err(at(&link))?;
        }
        symlink(from.join(program), &link).map_err(at(&link))?;
    }
    Ok(())
}
