//! Names of hosts and users in a static binary.

/// In a static binary, limits glibc to its built-in sources of names. `/etc/nsswitch.conf` may name others, like
/// `mdns4` or `systemd`. glibc would load those from the machine, and they crash beside a glibc of another version.
///
/// Call this function before any thread starts.
#[allow(unsafe_code)]
pub(crate) fn confine() {
    #[cfg(all(target_env = "gnu", target_feature = "crt-static"))]
    {
        use std::ffi::{c_char, c_int};
        unsafe extern "C" {
            fn __nss_configure_lookup(database: *const c_char, sources: *const c_char) -> c_int;
        }
        for (database, sources) in [(c"hosts", c"files dns"), (c"passwd", c"files")] {
            // SAFETY: the declaration is that of <nss.h>, both texts end in NUL, and no other thread runs.
            unsafe { __nss_configure_lookup(database.as_ptr(), sources.as_ptr()) };
        }
    }
}
