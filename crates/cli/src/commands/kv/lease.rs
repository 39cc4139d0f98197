//! The flags by which a write requires a lease.

use crate::{
    answer::{self, Answer},
    commands::lock::{FENCE_VARIABLE, LEASE_VARIABLE, fence_variable_of},
    context::Context,
};
use althing_operations::sys::{OpOutput, PutOutput, TxnOutput};
use althing_protocol::{Error, Result};
use serde_json::{Map, Value, json};
use std::env;

const TXN: &str = "action:kv.txn.v1";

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

    /// Adds the lease to the input of an operation. Without a lease, older nodes can still read the input.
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

    /// The commands of one machine share a key, so only the fence tells a former holder from the next.
    fn fence(&self, name: &str) -> Result<Option<u64>> {
        let is_innermost = env::var_os(LEASE_VARIABLE).is_some_and(|held| held == name);
        let variable = if is_innermost { FENCE_VARIABLE.into() } else { fence_variable_of(name) };
        if self.fence.is_some() || (!is_innermost && env::var_os(&variable).is_none()) {
            return Ok(self.fence);
        }
        let text = env::var(&variable).unwrap_or_default();
        text.parse().map(Some).map_err(|_| {
            Error::invalid(format!("{variable}: {text:?} is no fence; give --fence INDEX"))
        })
    }

    /// A put with a condition. `kv.cas` takes no lease, so the put becomes a transaction.
    pub(super) async fn put_if(
        &self,
        context: &Context,
        put: Map<String, Value>,
        mut condition: Map<String, Value>,
        bind: bool,
    ) -> Result<Answer<PutOutput>> {
        // For the outbox, a transaction whose condition fails is a success.
        context.refuse_later("--lease with a condition")?;
        if condition.remove("absent").is_some() {
            condition.insert("create".into(), 0.into());
        }
        let txn = json!({ "conditions": [condition], "success": [{ "put": put }], "bind": bind });
        let done: TxnOutput = context.remote().await?.ask(TXN, self.add_to(txn)?).await?;
        match &done.results[..] {
            [OpOutput::Put(written)] => answer::read(TXN, json!(written)),
            _ => Err(Error::conflict(
                "key: is not as the condition expects; see `althing kv get KEY --json`",
            )),
        }
    }
}
