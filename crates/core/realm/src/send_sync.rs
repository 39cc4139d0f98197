//! Spares the compiler a proof that it would repeat thousands of times.

/// Proves once that a struct is `Send` and `Sync`, and then states it.
///
/// For each future that holds a realm, the compiler walks all types below the realm anew: Raft, the engine and the
/// store. These walks would take most of the time for checking `althing-node`. The statement ends each walk at this struct.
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
