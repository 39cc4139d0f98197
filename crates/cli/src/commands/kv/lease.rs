//! Flags that make a write conditional on holding a lease.

use crate::{
    commands::lock::{FENCE_VARIABLE, LEASE_VARIABLE, fence_variable_of},
    prelude::*,
};
use althing_operations::{
    api::KV_TXN,
    sys::{Comparison, Condition, Expected, OpOutput, PutOutput, PutStep, Step, TxnInput},
};
use std::env;

#[derive(Debug, clap::Args)]
pub(super) struct Lease {
    /// Write only while you hold this lease
    #[arg(long, value_name = "NAME")]
    lease: Option<String>,
    /// The fence that the lease must have [default: under `althing lock NAME`, its fence; else any]
    #[arg(long, requires = "lease", value_name = "INDEX")]
    fence: Option<u64>,
}

impl Lease {
    pub(super) fn is_named(&self) -> bool {
        self.lease.is_some()
    }

    /// Returns the request's `lease` and `fence` fields.
    pub(super) fn required(&self) -> Result<(Option<String>, Option<u64>)> {
        let Some(name) = &self.lease else { return Ok((None, None)) };
        Ok((Some(name.clone()), self.fence(name)?))
    }

    /// Adds the lease fields to `input`, if there is a lease.
    pub(super) fn add_to(&self, mut input: Value) -> Result<Value> {
        let (Some(name), Some(fields)) = (&self.lease, input.as_object_mut()) else {
            return Ok(input);
        };
        if fields.contains_key("lease") || fields.contains_key("fence") {
            return Err(Error::invalid(
                "--lease: the document has a lease or a fence of its own; name both in one place",
            ));
        }
        fields.insert("lease".into(), name.as_str().into());
        fields.insert("fence".into(), self.fence(name)?.into());
        Ok(input)
    }

    /// Returns the fence from `--fence` or the environment. Commands on one machine share a key, so only the fence
    /// distinguishes successive holders.
    fn fence(&self, name: &str) -> Result<Option<u64>> {
        let is_innermost = env::var_os(LEASE_VARIABLE).is_some_and(|held| held == name);
        let variable = if is_innermost { FENCE_VARIABLE.into() } else { fence_variable_of(name) };
        if self.fence.is_some() || (!is_innermost && env::var_os(&variable).is_none()) {
            return Ok(self.fence);
        }
        let text = env::var(&variable).unwrap_or_default();
        text.parse().map(Some).map_err(|_| {
            Error::invalid(format!("{variable}: {text:?} is not a valid fence; give --fence INDEX"))
        })
    }

    /// Performs a conditional put as a transaction, because `kv.cas` does not support leases.
    pub(super) async fn put_if(
        &self,
        context: &Context,
        put: PutStep,
        expected: Expected,
        bind: bool,
    ) -> Result<Answer<PutOutput>> {
        // The outbox would report a transaction with a failed condition as successful.
        context.refuse_later("--lease with a condition")?;
        let condition = Condition {
            key: put.key.clone(),
            key_base64: put.key_base64.clone(),
            comparison: Comparison::Equal,
            value: expected.value,
            value_base64: expected.value_base64,
            create: expected.absent.map(|_| 0),
            modify: expected.modify,
        };
        let remote = context.remote().await?;
        let (lease, fence) = self.required()?;
        let conditions = vec![condition];
        let success = vec![Step::Put(put)];
        let txn =
            TxnInput { conditions, success, failure: Vec::new(), lease, fence, bind: Some(bind) };
        let done = remote.send(KV_TXN, &txn).await?;
        match &done.results[..] {
            [OpOutput::Put(written)] => {
                Ok(Answer { output: written.clone(), json: json!(written) })
            }
            _ => Err(Error::conflict(
                "key: does not meet the condition; see `althing kv get KEY --json`",
            )),
        }
    }
}
