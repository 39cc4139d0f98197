//! An extension with the raw ABI. It writes the key `/raw/hello`, and logs the reply.

use std::ffi::{CStr, c_char};

#[link(wasm_import_module = "spacedrive")]
unsafe extern "C" {
    fn spacedrive_call(
        method_ptr: *const u8,
        method_len: usize,
        library_id_ptr: u32,
        payload_ptr: *const u8,
        payload_len: usize,
    ) -> u32;
    fn spacedrive_log(level: u32, msg_ptr: *const u8, msg_len: usize);
}

const INFO: u32 = 1;

fn call(method: &str, payload: &str) -> String {
    // SAFETY: the reply ends with a zero byte. This module exports no allocator, so the reply lasts until the next call.
    let reply = unsafe {
        let at = spacedrive_call(method.as_ptr(), method.len(), 0, payload.as_ptr(), payload.len());
        CStr::from_ptr(at as *const c_char)
    };
    reply.to_string_lossy().into_owned()
}

#[unsafe(no_mangle)]
pub extern "C" fn plugin_init() -> i32 {
    let reply = call("action:kv.put.v1", r#"{"key": "/raw/hello", "value": "written"}"#);
    // SAFETY: the host only reads the text.
    unsafe { spacedrive_log(INFO, reply.as_ptr(), reply.len()) };
    i32::from(reply.starts_with(r#"{"error""#))
}
