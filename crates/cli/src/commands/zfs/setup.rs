//! First-use setup for `althing zfs`: deploys the program and adds its grant and mount. Resumes if interrupted.

use super::{PROGRAM, ROOT};
use crate::{
    commands::{confirm, grant, packages},
    pages::Pages,
    prelude::*,
    shipped,
};
use althing_node::{
    api::realm::{KV_GET, KvGetInput, PROGRAM_LIST},
    outputs::{
        admin::Grant,
        programs::{Program, Programs},
    },
};
use althing_operations::{api::KV_PUT, sys::PutInput};
use althing_protocol::{SYS, capsules::MOUNTS};

pub(super) async fn provide(remote: &Remote, yes: bool) -> Outcome {
    // A caller that may not inspect the setup could not perform it either.
    let found = none_if(&[Kind::Denied], current_setup(remote).await)?;
    let Some((mounted, program)) = found else { return Ok(()) };
    if let Some(other) = mounted.as_deref().filter(|name| *name != PROGRAM.as_bytes()) {
        return Err(Error::conflict(format!(
            "folder {ROOT}: the key {MOUNTS}{PROGRAM} mounts the program {} there; use `althing \
             file` for its files",
            preview(other, 64)
        ))
        .into());
    }
    let is_active = program.as_ref().is_some_and(|program| program.active.is_some());
    if mounted.is_some() && is_active {
        return Ok(());
    }
    program.iter().try_for_each(check_is_shipped)?;
    check_root_is_free(remote).await?;
    let question = format!("Deploy the program {PROGRAM}, and let it keep the files below {ROOT}?");
    confirm(yes, &question)?;
    if !is_active {
        packages::install_if_missing(remote, PROGRAM).await?;
    }
    let draft = grant::draft(&format!("program:{PROGRAM}"), SYS, "get");
    grant::add(remote, &Grant { prefix: Some(ROOT.trim_end_matches('/').into()), ..draft }).await?;
    let key = Some(format!("{MOUNTS}{PROGRAM}"));
    let value = Some(PROGRAM.into());
    remote.send(KV_PUT, &PutInput { key, value, ..PutInput::default() }).await?;
    remote.out.note(&format!("the program {PROGRAM} keeps the files below {ROOT} from now on"));
    Ok(())
}

/// Fetches the mount key's value and the program, if they exist.
async fn current_setup(remote: &Remote) -> Result<(Option<Vec<u8>>, Option<Program>)> {
    let input = KvGetInput { key: Some(format!("{MOUNTS}{PROGRAM}")), key_base64: None };
    let item = none_if(&[Kind::NotFound], remote.send(KV_GET, &input).await)?;
    let mounted = item.map(|item| item.value_bytes()).transpose()?;
    let Programs { programs } = remote.send(PROGRAM_LIST, &Nothing {}).await?;
    Ok((mounted, programs.into_iter().find(|row| row.program == PROGRAM)))
}

/// Checks that an existing `zfs` program is the shipped one, which `althing packages install` deploys without a mount.
/// Compares manifests, since builds differ between machines.
fn check_is_shipped(program: &Program) -> Result<()> {
    let shipped = shipped::all()?.into_iter().find(|package| package.name == PROGRAM);
    let description = shipped.map(|package| package.manifest.description);
    let mut images = program.active.iter().chain(&program.staged);
    if images.all(|image| Some(&image.manifest.description) == description.as_ref()) {
        return Ok(());
    }
    Err(Error::conflict(format!(
        "program {PROGRAM}: the realm has a program of its own with this name, which stays as it is; \
         for datasets, deploy that program with --as under another name, and remove {PROGRAM}"
    )))
}

/// The node would refuse the mount, but only after the slow build.
async fn check_root_is_free(remote: &Remote) -> Result<()> {
    let page = Pages::of_keys(remote, ROOT.as_bytes()).next(1).await?;
    let Some(item) = page.into_iter().flatten().next() else { return Ok(()) };
    Err(Error::conflict(format!(
        "folder {ROOT}: has ordinary keys, like {}, and the datasets need this place; move the keys \
         away, with `althing file mv {ROOT} /old-zfs/` for files",
        preview(&item.key_bytes()?, 200)
    )))
}
