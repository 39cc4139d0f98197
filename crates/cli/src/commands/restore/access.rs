//! Says what going back to an earlier state does to access.

use crate::commands::recover::paragraph;
use crate::prelude::*;
use althing_node::RestoredAccess;
use std::time::{Duration, UNIX_EPOCH};

const CLOSED: &str = "

So the realm starts closed: only this machine's commands get in, and nothing is switched or sent.
Start the node, revoke and hide again, and then run `althing open`:
  althing token list      althing token revoke NAME
  althing share list      althing share revoke
  althing grants          althing private add";

/// The warning for a state from `time_us`.
pub(super) fn undone(time_us: u64) -> String {
    let time = humantime::format_rfc3339_seconds(UNIX_EPOCH + Duration::from_micros(time_us));
    format!(
        "Access goes back to {time}. Tokens, links, grants and webhooks that you revoked\n\
         since then work again, and what you hid or made private since then is visible again.\n\
         All device passwords, app sessions and sign-in codes stop working."
    )
}

/// The warning, who is affected, and the remedy.
pub(in crate::commands) fn report(time_us: u64, access: &RestoredAccess) -> String {
    format!("{}\n\n{}{CLOSED}", undone(time_us), who(access))
}

/// Lists who gets in once the realm is open.
pub(in crate::commands) fn who(access: &RestoredAccess) -> String {
    let mut text = paragraph("These people and tokens will have access", &access.people);
    if access.links > 0 {
        text += &format!("\n\nUp to {} will work.", counted(access.links, "shared link"));
    }
    if access.has_webhooks {
        text += "\n\nApps have webhooks, whose secrets from that time will work.";
    }
    match text.trim_start() {
        "" => "The realm has no tokens, links or webhooks.".to_owned(),
        text => text.to_owned(),
    }
}
