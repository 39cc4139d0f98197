//! Imports that nearly every command needs: context, outcome, errors and output.

pub(crate) use crate::{
    answer::Answer,
    context::{Context, Remote, none_if},
    exit::{Outcome, Stop, verdict},
    output::{
        self, Columns, Output, counted, fields, number, or_blank, preview, printable, short, size,
        table, time,
    },
};
pub(crate) use althing_operations::Nothing;
pub(crate) use althing_protocol::{Error, Kind, Result};
pub(crate) use serde_json::{Value, json};
