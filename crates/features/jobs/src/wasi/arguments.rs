//! The arguments of a job that runs a WASI command.

use althing_protocol::{Error, Result};
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The engine treats a higher exit code of preview 1 as a crash.
const EXIT_CODE_MAX: i32 = 125;

/// Returns the schema for job arguments, shared by all WASI commands.
pub fn wasi_arguments() -> Value {
    json!({
        "type": "object",
        "additionalProperties": false,
        "properties": {
            "args": {
                "type": "array",
                "items": { "type": "string" },
                "description": "The command line. It may have {input}, {inputs}, {name}, {stem} and {out}.",
            },
            "stdout": {
                "type": "string",
                "description": "The file of the result that gets stdout, like {stem}.html.",
            },
            "log_stdout": {
                "type": "boolean",
                "default": false,
                "description": "After a failure, log the end of stdout even if it was meant for a file.",
            },
            "env": {
                "type": "object",
                "additionalProperties": { "type": "string" },
                "description": "Environment variables.",
            },
            "success_codes": {
                "type": "array",
                "items": { "type": "integer", "minimum": 0, "maximum": EXIT_CODE_MAX },
                "default": [0],
                "description": "The exit codes that mean success.",
            },
            "with": {
                "type": "object",
                "additionalProperties": { "type": "string" },
                "description": "Fixed inputs: for a file or folder among the inputs, where the command sees it.",
            },
        },
    })
}

/// Unknown fields are refused, so that a worker never ignores an option of a later version.
#[derive(Debug, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Arguments {
    pub(super) args: Vec<String>,
    pub(super) stdout: Option<String>,
    pub(super) log_stdout: bool,
    pub(super) env: BTreeMap<String, String>,
    pub(super) success_codes: Vec<i32>,
    /// Maps paths in the realm to paths in the sandbox.
    pub(super) with: BTreeMap<String, String>,
}

impl Default for Arguments {
    fn default() -> Self {
        Self {
            args: Vec::new(),
            stdout: None,
            log_stdout: false,
            env: BTreeMap::new(),
            success_codes: vec![0],
            with: BTreeMap::new(),
        }
    }
}

impl Arguments {
    pub(super) fn parse(text: &str) -> Result<Self> {
        if text.is_empty() {
            return Ok(Self::default());
        }
        let arguments: Self = serde_json::from_str(text).map_err(|error| {
            Error::invalid(format!("arguments: {error}; write the command line after `--`"))
        })?;
        arguments.check()?;
        Ok(arguments)
    }

    fn check(&self) -> Result<()> {
        for (name, value) in &self.env {
            if name.is_empty() || name.contains(['=', '\0']) || value.contains('\0') {
                return Err(Error::invalid(format!(
                    "env {name:?}: is not a valid variable; give a name without `=`, and no NUL characters"
                )));
            }
        }
        let codes = &self.success_codes;
        if codes.is_empty() || codes.iter().any(|code| !(0..=EXIT_CODE_MAX).contains(code)) {
            return Err(Error::invalid(format!(
                "success_codes: {codes:?} is not valid; give one or more codes from 0 to {EXIT_CODE_MAX}"
            )));
        }
        Ok(())
    }
}
