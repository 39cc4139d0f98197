//! Named contents in a top-level custom section of a component, so that signatures, versions and backups cover them.
//!
//! A section is a sequence of names and contents, each preceded by its length in LEB128.

use althing_protocol::{Error, Result};
use std::ops::Range;
use wasm_encoder::{ComponentSection, CustomSection, Encode};
use wasmparser::{BinaryReader, BinaryReaderError, Parser};

const CUSTOM_SECTION_ID: u8 = 0;
/// The magic number and the version.
const PREAMBLE_BYTES: usize = 8;

/// Replaces the section `section` of `component`. Without contents, there is none.
pub(crate) fn replace<'a>(
    component: &mut Vec<u8>,
    section: &str,
    contents: impl IntoIterator<Item = (&'a str, &'a [u8])>,
) -> Result<()> {
    if let Some((range, _)) = find(component, section).map_err(damaged)? {
        component.drain(range);
    }
    let mut data = Vec::new();
    for (name, content) in contents {
        name.encode(&mut data);
        content.encode(&mut data);
    }
    if !data.is_empty() {
        CustomSection { name: section.into(), data: data.into() }.append_to_component(component);
    }
    Ok(())
}

/// Removes the section `section` from `component`, and passes each of its contents to `take`. What is no whole
/// component stays unchanged, for the compiler to judge.
pub(crate) fn take(
    component: &mut Vec<u8>,
    section: &str,
    mut take: impl FnMut(&str, &[u8]) -> Result<()>,
) -> Result<()> {
    let Ok(Some((range, mut contents))) = find(component, section) else { return Ok(()) };
    while !contents.eof() {
        let name = contents.read_string().map_err(damaged)?;
        take(name, read_sized(&mut contents).map_err(damaged)?)?;
    }
    component.drain(range);
    Ok(())
}

/// The section with its header, and a reader of its contents. Does not look into nested components.
fn find<'a>(
    component: &'a [u8],
    section: &str,
) -> Result<Option<(Range<usize>, BinaryReader<'a>)>, BinaryReaderError> {
    if !Parser::is_component(component) {
        return Ok(None);
    }
    let mut reader = BinaryReader::new(component, 0);
    reader.read_bytes(PREAMBLE_BYTES)?;
    while !reader.eof() {
        let start = reader.current_position();
        let id = reader.read_u8()?;
        let mut content = BinaryReader::new(read_sized(&mut reader)?, 0);
        if id == CUSTOM_SECTION_ID && read_sized(&mut content)? == section.as_bytes() {
            return Ok(Some((start..reader.current_position(), content)));
        }
    }
    Ok(None)
}

fn read_sized<'a>(reader: &mut BinaryReader<'a>) -> Result<&'a [u8], BinaryReaderError> {
    let length = reader.read_var_u32()?;
    reader.read_bytes(length as usize)
}

fn damaged(error: BinaryReaderError) -> Error {
    Error::invalid(format!("the component is damaged ({}); build it again", error.message()))
}
