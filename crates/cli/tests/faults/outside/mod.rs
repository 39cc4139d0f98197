//! Tests access to external services by extensions and users. All servers run on loopback.

mod ai;
mod credentials;
mod events;
mod http;
mod languages;
mod mail;
mod mcp;
mod receipts;
mod shipped;
