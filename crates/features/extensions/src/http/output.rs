//! Sends an app's stdout and stderr to its log, line by line.

use althing_plugins::{Level, Lines, limits::LINE_BYTES_MAX};
use althing_wasi::Output;
use std::sync::Arc;

pub(super) fn to_log(lines: &Arc<Lines>, level: Level) -> Output {
    let mut line = OpenLine { lines: Arc::clone(lines), level, bytes: Vec::new() };
    Output::new(move |bytes| {
        line.write(bytes);
        Ok(())
    })
}

struct OpenLine {
    lines: Arc<Lines>,
    level: Level,
    bytes: Vec<u8>,
}

impl OpenLine {
    fn write(&mut self, bytes: &[u8]) {
        for piece in bytes.split_inclusive(|byte| *byte == b'\n') {
            let room = LINE_BYTES_MAX - self.bytes.len();
            self.bytes.extend_from_slice(&piece[..piece.len().min(room)]);
            if piece.ends_with(b"\n") {
                self.end();
            }
        }
    }

    fn end(&mut self) {
        let text = self.bytes.trim_ascii_end();
        if !text.is_empty() {
            self.lines.add(self.level, &String::from_utf8_lossy(text));
        }
        self.bytes.clear();
    }
}

impl Drop for OpenLine {
    fn drop(&mut self) {
        self.end();
    }
}
