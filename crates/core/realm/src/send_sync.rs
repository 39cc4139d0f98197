//! Reduces compile times by avoiding thousands of repeated `Send`/`Sync` checks.

/// Checks once that a struct's fields are `Send` and `Sync`, then implements both traits explicitly.
///
/// For each future that holds a realm, the compiler otherwise rechecks every nested type in Raft, the engine and the
/// store, which would dominate the time to check `althing-node`. Explicit impls stop the recursion at this struct.
#[macro_export]
macro_rules! prove_send_sync {
    ($name:ident { $($field:ident),+ $(,)? }) => {
        #[allow(unsafe_code)]
        const _: () = {
            fn check<T: Send + Sync>(_: &T) {}
            let _ = |$name { $($field),+ }: &$name| { $(check($field);)+ };
            // SAFETY: the pattern above must name all fields, and each is `Send` and `Sync`. The compiler's own rule
            // for a struct is the same.
            unsafe impl Send for $name {}
            unsafe impl Sync for $name {}
        };
    };
}
