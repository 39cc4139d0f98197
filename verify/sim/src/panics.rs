//! A panicking task normally dies silently. Here a panic counts as a violation.

use std::cell::{Cell, RefCell};
use std::panic;
use std::sync::Once;

thread_local! {
    static FIRST: RefCell<Option<String>> = const { RefCell::new(None) };
    static CATCHES: Cell<bool> = const { Cell::new(false) };
}

/// Records panics on this thread instead of printing them.
pub(crate) fn catch() {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let print = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            if CATCHES.get() {
                FIRST.with_borrow_mut(|first| {
                    first.get_or_insert_with(|| info.to_string());
                });
            } else {
                print(info);
            }
        }));
    });
    CATCHES.set(true);
    FIRST.set(None);
}

/// Takes the first panic recorded on this thread since the last call.
pub(crate) fn take() -> Option<String> {
    FIRST.take()
}

/// Restores normal panic output on this thread.
pub(crate) fn release() {
    CATCHES.set(false);
}
