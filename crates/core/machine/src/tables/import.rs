//! The method `sys/tables.import`, which adds rows without running the contract.
//!
//! That bypasses the contract's rules, so it takes the right to deploy it.

use super::{Table, read::encode};
use crate::{Call, Fault, Native, family::check_size, programs};
use althing_protocol::{
    Cause, Error, ProgramId, RequiredGrant, Result, SYS, decode, limits,
    tables::{IMPORT, INTEGER_MAX},
    v1::{self, table_import::Existing},
};
use althing_sandbox::TableEffort;
use althing_state::Scope;
use prost::Message;

pub(crate) struct Import;

fn decode_args(method: &str, args: &[u8]) -> Result<v1::TableImport> {
    if method != IMPORT {
        let text = format!("method {method} of sys: does not exist; tables have import");
        return Err(Error::not_found(text).because(Cause::UnknownMethod));
    }
    decode("args of sys", args)
}

impl Native for Import {
    fn id(&self) -> &'static str {
        "tables"
    }

    fn since(&self) -> u32 {
        4
    }

    fn needs(&self, _: u32, method: &str, args: &[u8]) -> Result<Vec<RequiredGrant>> {
        let args = decode_args(method, args)?;
        ProgramId::new(args.program.as_str())?;
        check_size("import", args.lines.len(), "rows", limits::IMPORT_ROWS_MAX)?;
        limits::within("last_id", args.last_id, 0..=INTEGER_MAX)?;
        Ok(vec![RequiredGrant::new(SYS, "activate").at(args.program)])
    }

    fn apply(&self, call: &mut Call<'_>, method: &str, args: &[u8]) -> Result<Vec<u8>, Fault> {
        let args = decode_args(method, args)?;
        programs::check_is_whole(call.scope, &args.program)?;
        let mut effort = TableEffort::default();
        let mut table = Table::open(call.scope, &args.program, &args.table, &mut effort)?;
        table.recount(call.scope, |count| count.last_id = count.last_id.max(args.last_id))?;
        let mut imported = v1::TableImported::default();
        for line in &args.lines {
            let done = table.import(call.scope, &line.row, args.existing(), &mut imported);
            Fault::outcome(done)?
                .map_err(|error| error.at(format_args!("line {}", line.number)))?;
        }
        Ok(imported.encode_to_vec())
    }
}

impl Table<'_> {
    fn import(
        &mut self,
        scope: &mut Scope,
        row: &str,
        existing: Existing,
        imported: &mut v1::TableImported,
    ) -> Result<(), Fault> {
        let new = self.check(self.parse_row(row)?)?;
        let Some(mut old) = self.find(scope, &new.key)? else {
            imported.added += 1;
            return self.replace(scope, None, new).map(drop);
        };
        self.add_nulls(&mut old);
        if existing == Existing::Keep || encode(&old)? == new.json {
            imported.kept += 1;
            return Ok(());
        }
        if existing == Existing::Refuse {
            let text = "has a row with this key and other values; choose whether to keep or replace such \
                        rows, with --existing";
            return Err(self.blame(Error::conflict(text)).into());
        }
        imported.replaced += 1;
        self.replace(scope, Some(&old), new).map(drop)
    }
}
