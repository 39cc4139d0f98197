//! Embeds the source of a contract's method enums for `althing build`.
//!
//! [`methods!`](crate::methods) stores its enum's source in a constant. [`contract!`](crate::contract) writes both
//! enums' sources to a custom section of the core module. `althing build` generates the contract's description from
//! that section, then strips it.

use std::marker::PhantomData;

/// Implemented by enums declared with [`methods!`](crate::methods).
pub trait Methods {
    /// The enum's source code.
    const SOURCE: &'static str;
}

/// Provides a type's source text, which is empty unless [`methods!`](crate::methods) declared it.
pub struct SourceOf<T>(PhantomData<T>);

impl<T: Methods> SourceOf<T> {
    /// Shadows the constant of [`Unknown`], because inherent items take precedence over trait items.
    pub const TEXT: &'static str = T::SOURCE;
}

/// The fallback that [`SourceOf`] implements for every type.
pub trait Unknown {
    /// Empty, because the source is unavailable.
    const TEXT: &'static str = "";
}

impl<T> Unknown for SourceOf<T> {}

/// Joins both texts with a zero byte. `N` is their total length plus one.
pub const fn both<const N: usize>(calls: &str, queries: &str) -> [u8; N] {
    let mut bytes = [0; N];
    let (first, rest) = bytes.split_at_mut(calls.len());
    first.copy_from_slice(calls.as_bytes());
    rest.split_at_mut(1).1.copy_from_slice(queries.as_bytes());
    bytes
}

/// Implements [`Methods`] for the enum `$name`. `$if` collects the enum's `cfg` attributes, so that they also apply to
/// the impl.
#[doc(hidden)]
#[macro_export]
macro_rules! __source {
    // Skip four doc lines at a time, because each is an attribute and macro recursion is limited to 128 levels.
    ($name:ident $text:tt $if:tt #[doc = $_1:tt] #[doc = $_2:tt] #[doc = $_3:tt] #[doc = $_4:tt] $($rest:tt)*) => {
        $crate::__source!($name $text $if $($rest)*);
    };
    ($name:ident $text:tt {$($if:tt)*} #[cfg $condition:tt] $($rest:tt)*) => {
        $crate::__source!($name $text {$($if)* #[cfg $condition]} $($rest)*);
    };
    ($name:ident $text:tt $if:tt #[$($other:tt)*] $($rest:tt)*) => {
        $crate::__source!($name $text $if $($rest)*);
    };
    ($name:ident {$($text:tt)*} {$($if:tt)*}) => {
        $($if)*
        impl $crate::source::Methods for $name {
            const SOURCE: &'static str = ::std::stringify!($($text)*);
        }
    };
}

/// Embeds the source of a contract's enums in the core module. Used by [`contract!`](crate::contract).
#[doc(hidden)]
#[macro_export]
macro_rules! __sources {
    ($contract:ty) => {
        const _: () = {
            #[allow(unused_imports)]
            use $crate::source::Unknown as _;
            const CALLS: &str =
                $crate::source::SourceOf::<<$contract as $crate::Contract>::Call>::TEXT;
            const QUERIES: &str =
                $crate::source::SourceOf::<<$contract as $crate::Contract>::Query>::TEXT;
            #[unsafe(link_section = "althing:source")]
            static SOURCES: [u8; CALLS.len() + 1 + QUERIES.len()] =
                $crate::source::both(CALLS, QUERIES);
        };
    };
}
