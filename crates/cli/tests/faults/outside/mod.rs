//! Extensions and people reach things outside the realm. All servers here run on loopback.

mod ai;
mod credentials;
mod events;
mod http;
mod languages;
mod mail;
mod mcp;
mod receipts;
mod shipped;
