//! The description of a contract: its calls and queries with their arguments, as JSON in a custom section
//! of its component.
//!
//! The Python and JavaScript SDKs write the JSON at build time. The Rust SDK embeds the source of the contract's enums
//! in the core module, because that is all a macro can see.

mod attributes;
mod methods;
mod types;

use crate::Tools;
use althing_protocol::{
    DESCRIPTION_SECTION, Result, file_error, if_exists, limits::DESCRIPTION_BYTES_MAX,
};
use methods::Described;
use std::{fs, ops::Range, path::Path};
use wasm_encoder::{ComponentSection as _, CustomSection};
use wasmparser::{Parser, Payload};

/// Name of the JSON file that the SDK build tools write to their output directory.
const FILE: &str = "description";
/// Custom section in which `contract!` embeds the source of its enums.
const SOURCE_SECTION: &str = "althing:source";
/// Bytes of a module before its first section.
const HEADER_BYTES: usize = 8;

/// Reads the description that a build tool wrote to `made`, if any.
pub(crate) fn read(made: &Path) -> Result<Option<Vec<u8>>> {
    let file = made.join(FILE);
    if_exists(fs::read(&file)).map_err(|error| file_error(&file, &error))
}

/// Removes the embedded enum source from a contract's core module and converts it to JSON. A failure is reported as a
/// warning and does not stop the build.
pub(crate) fn take(name: &str, tools: &Tools, module: &mut Vec<u8>) -> Option<Vec<u8>> {
    let (section, source) = source(module)?;
    module.drain(section);
    match Described::read(&source) {
        Ok(described) => described?.json(),
        Err(reason) => {
            tools.notify(&format!("{name}: `althing describe` will show nothing: {reason}"));
            None
        }
    }
}

/// The byte range of the source section, including its header, and the text in the section.
fn source(module: &[u8]) -> Option<(Range<usize>, String)> {
    let mut begin = HEADER_BYTES;
    for payload in Parser::new(0).parse_all(module) {
        let payload = payload.ok()?;
        if let Payload::CustomSection(section) = &payload
            && section.name() == SOURCE_SECTION
        {
            let text = String::from_utf8_lossy(section.data()).into_owned();
            return Some((begin..section.range().end, text));
        }
        if let Some((_, section)) = payload.as_section() {
            begin = section.end;
        }
    }
    None
}

/// Appends the description `json`, if any, to `component`. A description that is too long is left out.
pub(crate) fn attach(name: &str, tools: &Tools, component: &mut Vec<u8>, json: Option<Vec<u8>>) {
    let Some(json) = json else { return };
    if json.len() > DESCRIPTION_BYTES_MAX {
        return tools.notify(&format!(
            "{name}: `althing describe` will show nothing: the description has {} bytes, and the limit \
             is {DESCRIPTION_BYTES_MAX}; shorten the documentation of its methods",
            json.len()
        ));
    }
    let section = CustomSection { name: DESCRIPTION_SECTION.into(), data: json.into() };
    section.append_to_component(component);
}

#[cfg(test)]
mod tests;
