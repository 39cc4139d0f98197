//! Reports the roles `reader` and `writer` while they may read the log, as they could in older realms.

use althing_context::{Feature, NodeContext, Problem, ProblemKinds, Problems, Urgency};
use althing_operations::{Operation, presets::OWN_ROLE, text::shell_word};
use althing_protocol::{Result, SYS, v1::Grant};
use althing_realm::Freshness;
use futures::future::BoxFuture;
use std::sync::Arc;

const ID: &str = "roles-read-log";
const LOG_READ: &str = "log_read";

pub(crate) struct LogReaders(pub(crate) NodeContext);

impl Feature for LogReaders {
    fn name(&self) -> &'static str {
        "ready-made roles"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        Vec::new()
    }

    fn problem_kinds(&self) -> ProblemKinds {
        ProblemKinds { ids: &[ID], urgency: Urgency::Data, ..ProblemKinds::default() }
    }

    fn problems(&self, _: u64) -> BoxFuture<'_, Result<Problems>> {
        Box::pin(async {
            let realm = Arc::clone(&self.0.realm);
            let grants = self.0.read(Freshness::Local, move |view| realm.grant_list(view)).await?;
            Ok(Problems { present: Vec::from_iter(problem(&grants)), pending: Vec::new() })
        })
    }
}

fn problem(grants: &[(u64, Grant)]) -> Option<Problem> {
    let is_own =
        |subject: &str| grants.iter().any(|(_, it)| it.subject == subject && it.method == OWN_ROLE);
    let mut commands = Vec::new();
    for (id, Grant { subject, program, method, .. }) in grants {
        let (log, others): (Vec<_>, Vec<_>) = method.split('|').partition(|it| *it == LOG_READ);
        let is_preset =
            ["role:reader", "role:writer"].contains(&subject.as_str()) && program == SYS;
        // A grant of the log alone, or to a role that is the owner's own, was given on purpose.
        if is_preset && !log.is_empty() && !others.is_empty() && !is_own(subject) {
            let rest = shell_word(&format!("{SYS}/{}", others.join("|"))).to_string();
            commands.push(format!("althing grant {subject} {rest} && althing revoke {id}"));
        }
    }
    let title = "Readers and writers can see into private folders";
    let reason =
        "These roles may still read the log, which has the names and values of everything.";
    let remedy =
        "Run the command, and give the role auditor to whoever needs the log, such as an observer.";
    (!commands.is_empty())
        .then(|| Problem::new(ID, title, reason, remedy).command(commands.join(" && ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn grant(id: u64, subject: &str, method: &str) -> (u64, Grant) {
        let (subject, method) = (subject.into(), method.into());
        (id, Grant { subject, program: SYS.into(), method, ..Grant::default() })
    }

    #[test]
    fn only_the_former_preset_is_reported() {
        let old = grant(7, "role:reader", "get|log_read|list");
        let command = problem(std::slice::from_ref(&old)).unwrap().command.unwrap();
        assert_eq!(command, "althing grant role:reader 'sys/get|list' && althing revoke 7");
        assert!(problem(&[old, grant(8, "role:reader", OWN_ROLE)]).is_none());
        assert!(problem(&[grant(7, "role:writer", "log_read")]).is_none());
        assert!(problem(&[grant(7, "role:auditor", "get|log_read")]).is_none());
    }
}
