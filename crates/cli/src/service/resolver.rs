//! Host and user name resolution in statically linked builds.

/// Restricts a statically linked glibc to its built-in NSS sources. Others listed in `/etc/nsswitch.conf`, like `mdns4`
/// or `systemd`, would be loaded from the host and crash on a glibc version mismatch.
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
            // SAFETY: the declaration matches `<nss.h>`, both strings are NUL-terminated, and no other thread is
            // running.
            unsafe { __nss_configure_lookup(database.as_ptr(), sources.as_ptr()) };
        }
    }
}
