//! Drivers: plugins that take measurements. They run on one machine and are not replicated.
//!
//! A driver is a type that is polled once per cycle, and keeps its fields between polls. With [`Driver::save`] and
//! [`Driver::restore`], its state also survives reloads and node restarts.
//!
//! ```
//! use althing_sdk::{driver, plugin::{Driver, Reading, i2c}};
//!
//! /// An LM75 at the address 0x48.
//! #[derive(Default)]
//! struct Thermometer;
//!
//! impl Driver for Thermometer {
//!     fn poll(&mut self) -> Vec<Reading> {
//!         vec![match i2c::write_read(0x48, &[0], 2) {
//!             Ok(data) => {
//!                 let raw = i16::from_be_bytes([data[0], data[1]]);
//!                 Reading::new("temperature", f64::from(raw) / 256.0, "°C")
//!             }
//!             Err(fault) => Reading::bad("temperature", "°C", fault),
//!         }]
//!     }
//! }
//!
//! driver!(Thermometer);
//!
//! // The same code runs natively, on a board that the test makes:
//! use althing_sdk::plugin::testing::{FakeBoard, Registers};
//! let mut board = FakeBoard::default();
//! assert!(board.poll(&mut Thermometer)[0].value.is_none());
//! board.devices.insert(0x48, Ok(Registers::new(&[(0, &[0x15, 0x80])])));
//! assert_eq!(board.poll(&mut Thermometer)[0].value, Some(21.5));
//! ```
//!
//! The crate must be a `cdylib` and enable this SDK's `plugin` feature. A component imports only the interfaces that
//! its code uses, and cannot access others.
//!
//! **Failures.** A panic is written to the plugin's log and restarts the driver. [`info!`](crate::info!) and the other
//! [`log`](crate::log) macros write to the same log.

mod board;
#[cfg(not(target_arch = "wasm32"))]
pub mod testing;
mod types;

pub use board::{buzzer, fan, gpio, i2c, leds, sensors, spi, system, uart};
pub use types::{Colour, Fault, Measured, Quality, Reading};

/// A plugin that takes measurements.
pub trait Driver: Default {
    /// Takes measurements. Called once per cycle. Report a failed measurement with [`Reading::bad`].
    fn poll(&mut self) -> Vec<Reading>;

    /// Serialises up to 64 KiB of state for the next instance. Return an empty string to save nothing.
    fn save(&self) -> String {
        String::new()
    }

    /// Restores state from [`save`](Driver::save) before the first poll. The state may come from another version of the
    /// driver.
    fn restore(&mut self, _saved: &str) {}
}

/// Exports a [`Driver`] from this crate. Use it once per crate.
#[macro_export]
macro_rules! driver {
    ($driver:ty) => {
        #[cfg(target_arch = "wasm32")]
        const _: () = {
            ::std::thread_local! {
                static DRIVER: ::std::cell::RefCell<$driver> = ::std::default::Default::default();
            }

            struct Component;

            impl $crate::bindings::plugin::exports::althing::driver::driver::Guest for Component {
                fn poll() -> ::std::vec::Vec<$crate::plugin::Reading> {
                    $crate::plugin::__enter();
                    DRIVER.with_borrow_mut($crate::plugin::Driver::poll)
                }
            }

            impl $crate::bindings::plugin::exports::althing::driver::memory::Guest for Component {
                fn save() -> ::std::string::String {
                    $crate::plugin::__enter();
                    DRIVER.with_borrow($crate::plugin::Driver::save)
                }

                fn restore(saved: ::std::string::String) {
                    $crate::plugin::__enter();
                    if !saved.is_empty() {
                        DRIVER.with_borrow_mut(|it| $crate::plugin::Driver::restore(it, &saved));
                    }
                }
            }

            $crate::bindings::plugin::export!(
                Component with_types_in $crate::bindings::plugin
            );
        };
    };
}

/// Sets up a call, for [`driver!`](crate::driver!).
#[cfg(target_arch = "wasm32")]
#[doc(hidden)]
pub fn __enter() {
    crate::host::enter_plugin();
}
