//! Grant matching, and the reservations that keep a path private.
//!
//! An exclusive grant reserves its path only until it expires. So a private path also has a *reservation*: a permanent
//! exclusive grant to a subject that never acts.

use crate::{RequiredGrant, is_prefix, v1::Grant};

/// The subject used for reservations. It never acts: `sys` always runs on behalf of an author, and no other program can
/// use its id.
pub const NOBODY: &str = "program:sys";
/// Pseudo-method that extends a grant to history from before the grant. `*` does not include it.
pub const PAST: &str = "past";
/// Pseudo-method that excludes history from a grant. `*` does not include it.
pub const PRESENT: &str = "present";
/// Pseudo-method granted to [`NOBODY`] as a marker. The grant's id records the entry at which a path stopped being
/// private.
pub const OPENED: &str = "opened";
/// The program and the method of the grant that opens an app.
pub const APP: &str = "app";
/// See [`APP`].
pub const VISIT: &str = "visit";

/// The grant that a person needs to open the app `name`.
pub fn visit_grant(name: &str) -> RequiredGrant {
    RequiredGrant::new(APP, VISIT).at(format!("{name}/"))
}

/// The subject that stands for everybody who may open the app `name`. It takes grants only for the program `name`.
pub fn visitors_of(name: &str) -> String {
    format!("visitor:{name}")
}

impl Grant {
    /// Returns whether the grant is unexpired at `now_us`.
    pub fn is_live(&self, now_us: u64) -> bool {
        self.expires_us == 0 || now_us < self.expires_us
    }

    /// Returns whether the grant matches `program` and `method`, ignoring the path.
    pub fn is_for(&self, program: &str, method: &str) -> bool {
        // This runs several times per instruction, and short strings split faster as bytes.
        let mut own = self.method.as_bytes().split(|byte| *byte == b'|');
        (self.program == "*" || self.program == program)
            && own.any(|own| own == b"*" || own == method.as_bytes())
    }

    /// Whether the grant covers `need`. An exclusive grant may still reserve the path for others.
    pub fn covers(&self, need: &RequiredGrant) -> bool {
        self.is_for(&need.program, &need.method) && is_prefix(&self.prefix, &need.path)
    }

    /// Returns whether the grant exists only to keep its path private.
    pub fn is_reservation(&self) -> bool {
        self.exclusive && self.subject == NOBODY
    }

    /// Whether the grant permanently reserves everything that `other` reserves.
    fn outlasts(&self, other: &Self) -> bool {
        self.exclusive
            && self.expires_us == 0
            && self.prefix == other.prefix
            && other.method.split('|').all(|method| self.is_for(&other.program, method))
    }
}

/// Returns the reservations needed to keep paths private after the grants with the ids in `ending` are removed.
pub fn reservations(grants: &[(u64, Grant)], ending: &[u64], now_us: u64) -> Vec<Grant> {
    let part =
        |ends| grants.iter().filter(move |(id, _)| ending.contains(id) == ends).map(|(_, it)| it);
    let mut new: Vec<Grant> = Vec::new();
    for grant in part(true) {
        let reserves = grant.exclusive && grant.is_live(now_us) && !grant.prefix.is_empty();
        let outlasts = |other: &Grant| other.outlasts(grant);
        if reserves && !part(false).any(outlasts) && !new.iter().any(outlasts) {
            new.push(Grant { subject: NOBODY.into(), expires_us: 0, ..grant.clone() });
        }
    }
    new
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_permanent_grant_of_all_methods_makes_a_reservation_unnecessary() {
        let grant = |method: &str, expires_us| Grant {
            subject: "role:ann".into(),
            program: "sys".into(),
            method: method.into(),
            prefix: "/home/ann".into(),
            exclusive: true,
            expires_us,
        };
        let ending = |id| (id, grant("get|put", 9));
        let count = |staying, now_us| {
            reservations(&[ending(1), ending(2), (3, staying)], &[1, 2], now_us).len()
        };
        assert_eq!(count(grant("*", 0), 5), 0);
        assert_eq!(count(grant("get", 0), 5), 1);
        assert_eq!(count(grant("*", 20), 5), 1);
        assert_eq!(count(grant("get", 0), 9), 0, "the path is open already");
    }
}
