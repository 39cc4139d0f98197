//! Checks whether a node can run a component that answers web requests.

use althing_client::shell_word;
use althing_extensions::provides_import;
use althing_packaging::WebHandler;
use althing_protocol::{Error, Result};
use althing_wasi::Foreign;
use std::path::Path;

/// Lists every reason why a node would refuse `image`, whose interfaces are `handler`.
pub(crate) fn refusals(handler: &WebHandler, image: &[u8]) -> Vec<String> {
    let export = handler
        .unsupported_export()
        .map(|name| format!("it exports `{name}`, which Althing does not call; {}", remedy(name)));
    let missing = handler.imports.iter().filter(|name| !provides_import(name));
    let imports =
        missing.map(|name| format!("it imports `{name}`, which Althing lacks; {}", remedy(name)));
    let mut refusals: Vec<_> = export.into_iter().chain(imports).collect();
    // The types of WASI 0.3 fail validation, with a message that hides the real reason.
    if refusals.is_empty() {
        refusals.extend(Foreign::engine_refusal(image));
    }
    refusals
}

fn remedy(interface: &str) -> &'static str {
    let (name, version) = interface.split_once('@').unwrap_or((interface, ""));
    let is_spin = name.starts_with("spin:") || name.starts_with("fermyon:");
    if name.starts_with("wasi:keyvalue/") || (is_spin && name.ends_with("/key-value")) {
        "use store, atomics or batch of wasi:keyvalue@0.2.0-draft or -draft2"
    } else if name.starts_with("wasi:config/") || (is_spin && name.ends_with("/variables")) {
        "use wasi:config/store@0.2.0-rc.1"
    } else if is_spin {
        "build it for plain WASI 0.2, without Spin's SDK"
    } else if name.starts_with("wasi:") && version.starts_with("0.3.") {
        "build it for WASI 0.2 instead of 0.3: give `jco scaffold` the world builtin:wasi-proxy@0.2.x, and in Rust \
         use the crate wstd in the place of Spin's SDK"
    } else if name.starts_with("wasi:") && version.starts_with("0.2.0-rc") {
        "build it for a released version of WASI 0.2"
    } else {
        "build it without that interface"
    }
}

/// Points to the right command if `file` is a web app. `expected` is like "a task".
pub(crate) fn refuse_app(file: &Path, image: &[u8], expected: &str) -> Result<()> {
    if WebHandler::read(image).is_none() {
        return Ok(());
    }
    let file = shell_word(&file.to_string_lossy());
    Err(Error::invalid(format!(
        "{file} is a web app, not {expected}; run: althing extension install {file}"
    )))
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// A component that exports the interface `export`. `imports` is in the text format.
    fn component(imports: &str, export: &str) -> Vec<u8> {
        let export = format!(r#"(instance $empty) (export "{export}" (instance $empty))"#);
        wat::parse_str(format!("(component {imports} {export})")).unwrap()
    }

    /// The outline of a standard web app.
    pub(crate) fn standard() -> Vec<u8> {
        let imports = r#"(import "wasi:http/types@0.2.12" (instance))"#;
        component(imports, "wasi:http/incoming-handler@0.2.12")
    }

    fn refused(image: &[u8]) -> Vec<String> {
        refusals(&WebHandler::read(image).unwrap(), image)
    }

    #[test]
    fn a_standard_component_is_accepted_unless_it_is_damaged() {
        let mut image = standard();
        assert!(refused(&image).is_empty());
        image.extend([0, 100]);
        assert!(refused(&image)[0].starts_with("it is damaged"));
    }

    #[test]
    fn each_missing_interface_is_named_despite_async_types() {
        let imports = r#"
            (import "wasi:http/types@0.3.0" (instance (type (stream u8))))
            (import "wasi:io/poll@0.2.0" (instance))
            (import "spin:key-value/key-value@3.0.0" (instance))
            (import "wasi:keyvalue/watcher@0.2.0-draft2" (instance))"#;
        let refusals = refused(&component(imports, "wasi:http/handler@0.3.0"));
        let named: Vec<_> = refusals.iter().map(|line| line.split('`').nth(1).unwrap()).collect();
        let expected = [
            "wasi:http/handler@0.3.0",
            "wasi:http/types@0.3.0",
            "spin:key-value/key-value@3.0.0",
            "wasi:keyvalue/watcher@0.2.0-draft2",
        ];
        assert_eq!(named, expected);
    }

    #[test]
    fn the_handlers_of_older_spin_are_named() {
        for name in ["fermyon:spin/inbound-http", "wasi:http/incoming-handler@0.2.0-rc-2023-10-18"]
        {
            assert!(refused(&component("", name))[0].contains(name));
        }
    }

    #[test]
    fn other_commands_point_to_extension_install() {
        let file = Path::new("hello.wasm");
        let error = refuse_app(file, &standard(), "a task").unwrap_err();
        assert!(error.message.ends_with("run: althing extension install hello.wasm"), "{error}");
        assert_eq!(refuse_app(file, &component("", "wasi:cli/run@0.2.0"), "a task"), Ok(()));
    }
}
