//! Web apps and webhooks: extensions whose manifest has `[http]`.
//!
//! ```
//! use althing_sdk::extension::{Client, Result, testing::MockHost, web::{App, Request, Response}};
//!
//! struct Hello;
//!
//! impl App for Hello {
//!     fn on_request(_: &Client, request: Request) -> Result<Response> {
//!         Ok(Response::text(format!("Hello, {}", request.visitor().unwrap_or("webhook"))))
//!     }
//! }
//!
//! althing_sdk::app!(Hello);
//!
//! let response = MockHost::new().request::<Hello>(Request::new("GET", "/").with_visitor("ann"))?;
//! assert_eq!(response.body(), b"Hello, ann");
//! # Ok::<(), althing_sdk::Error>(())
//! ```
//!
//! To handle events too, also use [`extension!`](crate::extension!).

mod fields;
#[cfg(target_arch = "wasm32")]
mod guest;
mod percent;
mod request;
mod response;

pub use fields::Fields;
pub use request::Request;
pub use response::{Response, escape_html};

use super::Client;
use crate::{Error, Kind, Result};

/// The cause that separates the sender's mistakes from operations that failed as `invalid`.
const BAD_REQUEST: &str = "bad-request";

/// A handler of HTTP requests.
pub trait App {
    /// Answers a request. Each one gets a fresh instance on any member, so keep all state in the realm.
    ///
    /// # Errors
    /// A [`bad_request`] answers 400. Any other error is logged, and the sender gets a 5xx status.
    fn on_request(client: &Client, request: Request) -> Result<Response>;
}

/// Creates an error that answers the request with status 400 and `message`.
pub fn bad_request(message: impl Into<String>) -> Error {
    Error::of(Kind::Invalid, message).because(BAD_REQUEST)
}

/// Runs the handler, in a component and in the mock alike.
pub(super) fn serve<A: App>(client: &Client, request: Request) -> Result<Response> {
    match A::on_request(client, request) {
        Err(error) if error.cause() == Some(BAD_REQUEST) => {
            Ok(Response::text(error.message()).with_status(400))
        }
        outcome => outcome,
    }
}

/// Exports an [`App`] from this crate. Use it once per crate.
#[macro_export]
macro_rules! app {
    ($app:ty) => {
        // Native builds export nothing, so reference the type to avoid a dead code warning.
        const _: () = {
            let _ = <$app as $crate::extension::web::App>::on_request;
        };

        #[cfg(target_arch = "wasm32")]
        const _: () = {
            type __Exports = $crate::extension::guest::Exports<$app>;
    $crate::bindings::requests::export!(__Exports with_types_in $crate::bindings::requests);
        };
    };
}
