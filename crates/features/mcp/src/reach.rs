//! Whether a caller's grants allow an operation at any path.
//!
//! This only filters the tool list. Each call is authorised again with its actual paths.

use althing_operations::{Context, Quantifier, RequiredGrant, Requirement, Scope};
use althing_protocol::{ACTOR, Result, SYS, v1};
use althing_realm::Realm;

/// Placeholders for input fields in a [`Requirement`].
const ANY_PROGRAM: &str = "{program}";
const ANY_METHOD: &str = "{method}";
/// Grant methods that inspect a program without running its code.
const ABOUT_PROGRAMS: [&str; 3] = ["describe", "events", "logs"];

/// A caller and the grants that apply to its key, its roles or everyone.
pub(crate) struct Reach<'a> {
    context: &'a Context,
    grants: Vec<v1::Grant>,
}

impl<'a> Reach<'a> {
    pub(crate) fn of(context: &'a Context, realm: &Realm) -> Result<Self> {
        let grants = realm.grantee(&context.caller.key)?.grants().cloned().collect();
        Ok(Self { context, grants })
    }

    pub(crate) fn has(&self, needed: &Requirement) -> bool {
        let mut methods = needed.methods.iter();
        match needed.quantifier {
            // The transaction tool is useless to a caller with only read access.
            Quantifier::PerStep => {
                methods.any(|method| method != "get" && self.has_method(needed, method))
            }
            Quantifier::One => methods.any(|method| self.has_method(needed, method)),
            _ => methods.all(|method| self.has_method(needed, method)),
        }
    }

    /// Checks whether the caller may use `method` at some path. Grants only supply candidates for the authority to
    /// check, since it handles exclusive grants.
    fn has_method(&self, needed: &Requirement, method: &str) -> bool {
        let plain = RequiredGrant::new(&needed.program, method)
            .at(needed.scope.sample_path().unwrap_or_default());
        let suggested = self.grants.iter().filter_map(|grant| within(grant, needed, method));
        [plain].into_iter().chain(suggested).any(|need| self.context.may(&need))
    }
}

/// Returns a concrete instance of `needed` that `grant` covers, if any.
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
