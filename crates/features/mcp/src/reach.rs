//! Whether a caller's grants allow an operation at any path.
//!
//! The answer only chooses the tools that a list shows. Each call is checked again, with its real paths.

use althing_operations::{Context, Quantifier, RequiredGrant, Requirement, Scope};
use althing_protocol::{ACTOR, Result, SYS, v1};
use althing_realm::{Realm, View};

/// In a [`Requirement`], these stand for fields of the input.
const ANY_PROGRAM: &str = "{program}";
const ANY_METHOD: &str = "{method}";
/// Methods in grants that show things about a program, and call none of its code.
const ABOUT_PROGRAMS: [&str; 3] = ["describe", "events", "logs"];

/// A caller, with the grants that name its key, its roles or everybody.
pub(crate) struct Reach<'a> {
    context: &'a Context,
    grants: Vec<v1::Grant>,
}

impl<'a> Reach<'a> {
    /// Blocks.
    pub(crate) fn of(context: &'a Context, realm: &Realm, view: &View) -> Result<Self> {
        let (key, (table, _)) = (&context.caller.key, realm.grants()?);
        let roles = table.roles(key).map(|role| format!("role:{role}"));
        let subjects: Vec<_> = roles.chain([format!("key:{key}"), "any".to_owned()]).collect();
        let grants = realm.grant_list(view)?.into_iter().map(|(_, grant)| grant);
        let grants = grants.filter(|grant| subjects.contains(&grant.subject)).collect();
        Ok(Self { context, grants })
    }

    pub(crate) fn has(&self, needed: &Requirement) -> bool {
        let mut methods = needed.methods.iter();
        match needed.quantifier {
            // A transaction that may only read is no use as a tool.
            Quantifier::PerStep => {
                methods.any(|method| method != "get" && self.has_method(needed, method))
            }
            Quantifier::One => methods.any(|method| self.has_method(needed, method)),
            _ => methods.all(|method| self.has_method(needed, method)),
        }
    }

    /// The grants only supply candidates. The authority decides, because it knows about expiry and exclusive grants.
    fn has_method(&self, needed: &Requirement, method: &str) -> bool {
        let plain = RequiredGrant::new(&needed.program, method)
            .at(needed.scope.sample_path().unwrap_or_default());
        let suggested = self.grants.iter().filter_map(|grant| within(grant, needed, method));
        let Context { authority, caller, .. } = self.context;
        [plain].into_iter().chain(suggested).any(|need| authority.allow(caller, &need).is_ok())
    }
}

/// A grant that the operation could require, and that `grant` covers.
fn within(grant: &v1::Grant, needed: &Requirement, method: &str) -> Option<RequiredGrant> {
    let program = match needed.program.as_str() {
        ANY_PROGRAM if [SYS, ACTOR, "node"].contains(&grant.program.as_str()) => return None,
        ANY_PROGRAM => grant.program.as_str(),
        program if grant.program == "*" || grant.program == program => program,
        _ => return None,
    };
    let mut granted = grant.method.split('|');
    let method = match method {
        ANY_METHOD => granted.find(|one| !ABOUT_PROGRAMS.contains(one))?,
        method => granted.any(|one| one == "*" || one == method).then_some(method)?,
    };
    let is_on_tree = matches!(method, "get" | "list" | "put" | "delete");
    let takes_prefix = match &needed.scope {
        Scope::Fixed(prefix) | Scope::Named { prefix, .. } => {
            grant.prefix.starts_with(prefix.as_bytes())
        }
        Scope::Input(_) => true,
        _ => grant.prefix.is_empty() || program != SYS || is_on_tree,
    };
    takes_prefix.then(|| RequiredGrant::new(program, method).at(grant.prefix.clone()))
}
