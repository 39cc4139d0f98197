//! The grants that a realm begins with, and the problem of a realm that lacks some, as an old one may.

use crate::callers::LOCAL;
use althing_context::{Feature, NodeContext, Problem, ProblemKinds, Problems, Urgency};
use althing_operations::Operation;
use althing_protocol::{NODE_ROLE, PublicKey, RequiredGrant, Result, v1};
use althing_realm::Realm;
use futures::future::BoxFuture;
use std::sync::Arc;

const PROBLEM: &str = "grants-missing";

/// Returns a new realm's initial grants. They are created before any feature exists, and their order determines their
/// ids.
pub(crate) fn grants(owners: &[PublicKey], recovery: Option<&PublicKey>) -> Vec<v1::Grant> {
    let mut grants = althing_readings::grants();
    grants.extend(althing_context::access::grants(owners));
    grants.extend(althing_spokes::grants());
    grants.extend(althing_context::lease::grants());
    grants.extend(recovery.into_iter().flat_map(althing_backup::recovery::founding_grants));
    grants
}

/// Returns the commands that add the initial grants that the realm of `node` lacks.
fn missing(realm: &Realm, node: &PublicKey) -> Result<Vec<String>> {
    let (table, now_us) = realm.grants()?;
    // An observer is no member, and a node that has just joined has not applied its own membership yet.
    if !table.roles(node).any(|role| role == NODE_ROLE) {
        return Ok(Vec::new());
    }
    let holds = |grant: &v1::Grant| {
        grant.method.split('|').all(|method| {
            let need = RequiredGrant::new(grant.program.clone(), method.to_owned());
            let need = need.at(grant.prefix.clone());
            // The exclusive grants are those of owners, and any owner will do.
            match grant.exclusive {
                true => table.is_reserved(&need, now_us),
                false => table.allow(node, &need, now_us).is_ok(),
            }
        })
    };
    Ok(grants(&[*node], None).iter().filter(|grant| !holds(grant)).map(command).collect())
}

fn command(grant: &v1::Grant) -> String {
    let v1::Grant { subject, program, method, prefix, exclusive, .. } = grant;
    let (subject, flag) = if *exclusive { (LOCAL, " --exclusive") } else { (subject.as_str(), "") };
    let prefix = String::from_utf8_lossy(prefix);
    format!("althing grant {subject} '{program}/{method}' --prefix {prefix}{flag}")
}

/// Reports missing initial grants. Only a person may add them, since one may have been revoked on purpose.
pub(crate) struct FoundingGrants(pub(crate) NodeContext);

impl Feature for FoundingGrants {
    fn name(&self) -> &'static str {
        "founding grants"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        Vec::new()
    }

    fn problem_kinds(&self) -> ProblemKinds {
        ProblemKinds { ids: &[PROBLEM], urgency: Urgency::Data, ..ProblemKinds::default() }
    }

    fn problems(&self, _: u64) -> BoxFuture<'_, Result<Problems>> {
        Box::pin(async {
            let commands = missing(&self.0.realm, &self.0.key.public())?;
            let problem = (!commands.is_empty()).then(|| {
                let title = "The realm lacks grants that its machines need";
                let reason =
                    "Files, readings, scheduled backups, mail or MQTT cannot work without them.";
                let remedy = "Run the command once, on an owner's machine.";
                Problem::new(PROBLEM, title, reason, remedy).command(commands.join(" && "))
            });
            Ok(Problems { present: Vec::from_iter(problem), pending: Vec::new() })
        })
    }
}
