use crate::Engine;
use althing_protocol::Kind;

#[test]
fn a_link_error_names_the_import_and_its_replacement() {
    let dir = tempfile::tempdir().unwrap();
    let engine = Engine::new(dir.path()).unwrap();
    let mut linker = engine.linker::<()>();
    let mut offered = linker.instance("our:own/clock").unwrap();
    offered.func_wrap("now", |_, (): ()| Ok((0_u64,))).unwrap();
    let lacks = "which this kind of guest does not have";
    let differs = "which has another type here";
    let sdk = "build it with the SDK of this version";
    for (import, function, reason, remedy) in [
        ("home:sensors/gpio-provider", "read", lacks, "a plugin imports althing:driver/gpio"),
        ("a:b/led-controller@0.2.0", "set-led", lacks, "a plugin imports althing:driver/leds"),
        ("a:b/gpio-provider", "read-bme680", lacks, "a plugin imports althing:driver/i2c"),
        ("host", "spacedrive-call", lacks, "an extension imports althing:extension/host"),
        ("our:own/clock", "then", lacks, sdk),
        ("our:own/clock", "now", differs, sdk),
        ("wasi:random/random@0.2.0", "get-random-u64", differs, sdk),
    ] {
        let text =
            format!(r#"(component (import "{import}" (instance (export "{function}" (func)))))"#);
        let error = engine.load(&wat::parse_str(text).unwrap(), &linker).err().unwrap();
        let expected = format!(
            "does not fit this host: it imports `{function}` of `{import}`, {reason}; {remedy}; see \
             docs/if-you-come-from.md"
        );
        assert_eq!((error.kind, error.message), (Kind::Invalid, expected));
    }
    let bare = wat::parse_str(r#"(component (import "net" (func)))"#).unwrap();
    let error = engine.load(&bare, &linker).err().unwrap();
    assert!(error.message.contains(&format!("it imports `net`, {lacks}")), "{error}");
}
