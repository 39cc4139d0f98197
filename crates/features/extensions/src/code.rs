//! A compiled version of an extension. It outlives its instances.

use crate::{
    Extensions, Limits, Manifest,
    flood::FloodGuard,
    gate::{self, Gate},
    letter::Interests,
    raw,
    record::{Record, Version},
};
use althing_capsules::collect;
use althing_operations::{Freshness, RateLimit};
use althing_plugins::{Engine, Program};
use althing_protocol::{Error, PublicKey, Result, limits::IMAGE_BYTES_MAX};
use althing_realm::blocking;
use serde_json::json;
use std::{num::NonZeroU32, sync::Arc};
use tokio::sync::OwnedSemaphorePermit;
use wasmtime::component::ComponentExportIndex;

const REMEDY: &str = "build it with althing-sdk: `althing extension new NAME` creates a project";

/// A function that the host calls.
#[derive(Clone)]
pub(crate) enum Export {
    Component(ComponentExportIndex),
    Raw(raw::Module),
}

pub(crate) struct Compiled {
    pub(crate) program: Program<Gate>,
    pub(crate) init: Export,
    pub(crate) cleanup: Option<Export>,
    pub(crate) on_event: Option<Export>,
}

pub(crate) struct Code {
    pub(crate) compiled: Compiled,
    pub(crate) version: Arc<Version>,
    /// The argument of `init`.
    pub(crate) config: String,
    /// Stored here so that a trap does not reset the rate limit.
    rate: RateLimit,
    pub(crate) flood: FloodGuard,
}

impl Code {
    /// Loads `version` from the realm, with the settings of `record`.
    pub(crate) async fn load(
        extensions: &Extensions,
        record: &Record,
        version: &Version,
    ) -> Result<Arc<Self>> {
        let path = version.component_path();
        let turn = extensions.turn_to_compile().await?;
        let body = extensions.capsules.kept(&path, Freshness::Local).await?;
        let body = body.ok_or_else(|| {
            Error::not_found(format!("component {path}: is gone; install the extension again"))
        })?;
        let bytes = collect("component", body, IMAGE_BYTES_MAX).await?;
        let Manifest { name, limits, .. } = &version.manifest;
        let realm = extensions.realm().id().to_string();
        let member = extensions.realm().me();
        Ok(Arc::new(Self {
            compiled: extensions.compile(turn, &version.manifest, bytes).await?,
            version: Arc::new(version.clone()),
            config: json!({"name": name, "realm": realm, "member": member, "settings": record.settings(), "limits": limits}).to_string(),
            flood: FloodGuard::default(),
            rate: RateLimit::per_minute(NonZeroU32::new(limits.calls_per_minute).unwrap_or(NonZeroU32::MIN)),
        }))
    }

    pub(crate) fn limits(&self) -> &Limits {
        &self.version.manifest.limits
    }

    pub(crate) fn take_call(&self) -> Result<()> {
        self.rate.check(&PublicKey::default(), 1).map_err(|refused| Error {
            message: format!(
                "calls: the limit of {} per minute (limits.calls_per_minute) has been reached; \
                wait, or raise the limit",
                self.limits().calls_per_minute
            ),
            ..refused
        })
    }
}

impl Extensions {
    /// Acquires a compile permit. This bounds memory use when a node starts all its extensions at once.
    pub(crate) async fn turn_to_compile(&self) -> Result<OwnedSemaphorePermit> {
        let turn = Arc::clone(&self.compiling).acquire_owned().await;
        turn.map_err(|closed| Error::internal(closed.to_string()))
    }

    /// Compiles a component or a core module, or takes it from the cache.
    pub(crate) async fn compile(
        &self,
        turn: OwnedSemaphorePermit,
        manifest: &Manifest,
        bytes: Vec<u8>,
    ) -> Result<Compiled> {
        let dir = self.cache_dir.clone();
        let engine =
            self.engine.get_or_try_init(|| blocking(move || Engine::new(&dir).map(Arc::new)));
        let engine = Arc::clone(engine.await?);
        let compiled = blocking(move || {
            let _turn = turn;
            if bytes.starts_with(b"\0asm\x01") {
                return raw::link(&engine, &bytes).map_err(|error| error.at("module"));
            }
            link(&engine, &bytes)
                .map_err(|error| error.reworded(format!("component: {}; {REMEDY}", error.message)))
        });
        let compiled = compiled.await?;
        let has_events = !Interests::of(manifest).is_empty() || !manifest.schedules.is_empty();
        if compiled.on_event.is_none() && has_events {
            return Err(Error::invalid(
                "extension: does not export on-event (plugin_on_event in a core module); add it, or remove \
                 `events`, `topics`, `readings` and `schedules` from the manifest",
            ));
        }
        Ok(compiled)
    }
}

fn link(engine: &Engine, bytes: &[u8]) -> Result<Compiled> {
    let mut linker = engine.linker();
    gate::define(&mut linker).map_err(|error| Error::internal(error.to_string()))?;
    let program = engine.load(bytes, &linker)?;
    let component = program.linked().component();
    // The engine resolves this name to any 1.x version of the interface.
    let export = |interface: &str, function: &str| {
        let interface = component
            .get_export_index(None, format!("althing:extension/{interface}@1.0.0").as_str())?;
        component.get_export_index(Some(&interface), function).map(Export::Component)
    };
    let init = export("start", "init")
        .ok_or_else(|| Error::invalid("does not export althing:extension/start"))?;
    let cleanup = export("stop", "cleanup");
    let on_event = export("events", "on-event");
    Ok(Compiled { program, init, cleanup, on_event })
}
