//! The server of the tests of mail: Debian's dovecot.

use crate::{Result, debian};
use std::path::Path;

pub(crate) fn provide_server() -> Result<()> {
    if Path::new("/usr/lib/dovecot/imap-login").exists() {
        return Ok(());
    }
    debian::provide(&["dovecot-imapd"], "the tests of mail need dovecot with IMAP; install it")
}
