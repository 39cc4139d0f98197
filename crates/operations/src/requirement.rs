//! The grants that an operation requires, as data. A [`GrantTemplate`] is rendered from this for display.

use crate::GrantTemplate;

/// The grants that an operation requires, before its input is known.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Requirement {
    /// The program, or `{program}` if the input names it.
    pub program: String,
    /// Empty if no grant is required. `{method}` stands for the method in the input.
    pub methods: Vec<String>,
    /// Which of the methods one call needs.
    pub quantifier: Quantifier,
    /// The path at which the grants are required.
    pub scope: Scope,
    /// A human-readable note on a special case. For display only.
    pub remark: Option<String>,
}

/// Which of several methods a call needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Quantifier {
    /// Every listed method.
    All,
    /// One method, selected by the input.
    One,
    /// The methods used by the transaction's steps.
    PerStep,
}

/// The path of a required grant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Scope {
    /// The grant has no path.
    Unscoped,
    /// The path is taken from this input field.
    Input(String),
    /// A constant path.
    Fixed(String),
    /// A fixed prefix followed by a name from the input.
    Named {
        /// Like `/.althing/mail/`.
        prefix: String,
        /// Shown in place of the name, like `ACCOUNT`.
        placeholder: &'static str,
    },
}

impl Requirement {
    /// A single method, without a path.
    pub fn new(program: &str, method: &str) -> Self {
        Self::of(Quantifier::All, program, &[method])
    }

    /// Several methods, without a path.
    pub fn of(quantifier: Quantifier, program: &str, methods: &[&str]) -> Self {
        let methods = methods.iter().map(|&method| method.to_owned()).collect();
        Self { program: program.into(), methods, quantifier, scope: Scope::Unscoped, remark: None }
    }

    /// Takes the path from `field` of the input.
    pub fn at_input(self, field: &str) -> Self {
        Self { scope: Scope::Input(field.into()), ..self }
    }

    /// Requires the grant at a fixed `path`.
    pub fn at_path(self, path: &str) -> Self {
        Self { scope: Scope::Fixed(path.into()), ..self }
    }

    /// Requires the grant at `prefix`, followed by a name from the input.
    pub fn at_name(self, prefix: &str, placeholder: &'static str) -> Self {
        Self { scope: Scope::Named { prefix: prefix.into(), placeholder }, ..self }
    }

    /// Adds a remark, like `or sys/member_remove for another member`.
    pub fn remark(self, text: impl Into<String>) -> Self {
        Self { remark: Some(text.into()), ..self }
    }
}

impl Scope {
    /// Returns an example path, using the placeholder for the name. Returns `None` unless at least the prefix is fixed.
    pub fn sample_path(&self) -> Option<String> {
        match self {
            Self::Unscoped | Self::Input(_) => None,
            Self::Fixed(path) => Some(path.clone()),
            Self::Named { prefix, placeholder } => Some(format!("{prefix}{placeholder}")),
        }
    }
}

/// Takes the template's `method` as a single method.
impl From<GrantTemplate> for Requirement {
    fn from(GrantTemplate { program, method, path }: GrantTemplate) -> Self {
        let methods = if method.is_empty() { Vec::new() } else { vec![method] };
        let scope = path.map_or(Scope::Unscoped, Scope::Input);
        Self { program, methods, quantifier: Quantifier::All, scope, remark: None }
    }
}

/// Clients parse this wording, so it must not change.
impl From<&Requirement> for GrantTemplate {
    fn from(Requirement { program, methods, quantifier, scope, remark }: &Requirement) -> Self {
        let mut method = match (quantifier, methods.as_slice()) {
            (Quantifier::One, [first, second]) => format!("{first} or {second}"),
            (Quantifier::One, _) | (_, [] | [_]) => methods.join(", "),
            (_, [others @ .., last]) => format!("{} and {last}", others.join(", ")),
        };
        method.extend(scope.sample_path().map(|path| format!(" at {path}")));
        method.extend(remark.as_ref().map(|remark| format!(", {remark}")));
        let path = if let Scope::Input(field) = scope { Some(field.clone()) } else { None };
        Self { program: program.clone(), method, path }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_requirement_is_rendered_as_a_grant_template() {
        let cases = [
            (
                Requirement::of(Quantifier::All, "sys", &["get", "list", "put"]),
                "sys/get, list and put",
            ),
            (Requirement::of(Quantifier::One, "node", &["a", "b"]), "node/a or b"),
            (Requirement::of(Quantifier::One, "node", &["a", "b", "c"]), "node/a, b, c"),
            (
                Requirement::new("sys", "put").at_name("/a/", "NAME").remark("or b"),
                "sys/put at /a/NAME, or b",
            ),
            (GrantTemplate::none().into(), "no grant"),
        ];
        for (requirement, text) in cases {
            assert_eq!(GrantTemplate::from(&requirement).to_string(), text);
        }
    }
}
