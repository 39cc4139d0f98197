//! Tests credentials, OAuth, HTTP and webhooks, using in-process realms and loopback servers.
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
