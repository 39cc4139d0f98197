//! Says what going back to an earlier state does to access.

use crate::commands::recover::paragraph;
use crate::prelude::*;
use althing_node::RestoredAccess;
use std::time::{Duration, UNIX_EPOCH};

const REVIEW: &str = "

To revoke or hide them again before anybody can connect, unplug the network and stop any proxy.
Then start the node, and check:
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
    let mut text = undone(time_us);
    text += &paragraph("These people and tokens will have access", &access.people);
    if access.links > 0 {
        text += &format!("\n\nUp to {} will work.", counted(access.links, "shared link"));
    }
    if access.has_webhooks {
        text += "\n\nApps have webhooks, whose secrets from that time will work.";
    }
    text + REVIEW
}
