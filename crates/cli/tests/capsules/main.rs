//! CLI tests for capsules, policies, realm keys, sidecars and extensions, against a real node.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod backups;
mod camera;
mod contents;
mod disk;
mod extensions;
mod files;
mod going_back;
mod keys;
mod languages;
mod local_files;
mod media;
mod policies;
mod prefixes;
mod put;
mod resume;
mod sidecars;
mod slips;
mod trash;
mod webdav;
mod zfs;
mod zips;

/// Encodes `text` like PowerShell does: UTF-16LE with a BOM and CRLF.
fn from_windows(text: &str) -> Vec<u8> {
    let text = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}
