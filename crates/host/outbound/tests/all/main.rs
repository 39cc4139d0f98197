//! Credentials, accounts, HTTP and webhooks, with realms in this process and servers of the tests on loopback.
#![allow(clippy::unwrap_used, missing_docs)]

mod accounts;
mod credentials;
mod http;
mod node;
mod provider;
mod services;
mod tls;
mod webhooks;

use althing_test_host::until_some as until;
