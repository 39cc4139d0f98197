//! A compiled version of an extension. It outlives its instances.

use crate::{
    Extensions, Limits, Manifest, Parts, StaticFiles,
    flood::FloodGuard,
    gate::{self, Gate},
    http::link::{self as app, AppProgram},
    raw,
    record::{Record, Version},
};
use althing_capsules::collect;
use althing_operations::{Freshness, RateLimit};
use althing_plugins::{Engine, Program};
use althing_protocol::{Error, PublicKey, Result, SecretKey, limits::IMAGE_BYTES_MAX};
use althing_realm::blocking;
use parking_lot::Mutex;
use serde_json::json;
use std::{collections::BTreeMap, num::NonZeroU32, sync::Arc};
use tokio::sync::OwnedSemaphorePermit;
use wasmtime::component::{Component, ComponentExportIndex};

const REMEDY: &str = "build it with althing-sdk: `althing extension new NAME` creates a project";

/// A function that the host calls.
#[derive(Clone)]
pub(crate) enum Export {
    Component(ComponentExportIndex),
    Raw(raw::Module),
}

pub(crate) enum Compiled {
    Plain(Arc<PlainProgram>),
    App(Arc<AppProgram>),
}

impl Compiled {
    /// Whether this is an app that needs no lasting instance.
    pub(crate) fn only_serves(&self) -> bool {
        matches!(self, Self::App(app) if app.init.is_none() && app.on_event.is_none())
    }

    pub(crate) fn has_storage(&self) -> bool {
        matches!(self, Self::App(app) if app.has_storage)
    }
}

/// A linked extension that is not an app.
pub(crate) struct PlainProgram {
    pub(crate) program: Program<Gate>,
    pub(crate) init: Export,
    pub(crate) cleanup: Option<Export>,
    pub(crate) on_event: Option<Export>,
}

pub(crate) struct Code {
    pub(crate) compiled: Compiled,
    pub(crate) version: Arc<Version>,
    /// The [`Record::run`] that this was loaded for.
    pub(crate) run: u64,
    /// The signing key that was last in use. Deriving it costs more than a request.
    pub(crate) key: Mutex<Option<SecretKey>>,
    /// The manifest's settings, with the owner's changes.
    pub(crate) settings: BTreeMap<String, String>,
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
        Self::load_with_files(extensions, record, version).await.map(|(code, _)| code)
    }

    /// Like [`Self::load`], but also returns an app's static files.
    pub(crate) async fn load_with_files(
        extensions: &Extensions,
        record: &Record,
        version: &Version,
    ) -> Result<(Arc<Self>, StaticFiles)> {
        let turn = extensions.turn_to_compile().await?;
        let bytes = extensions.package(version).await?;
        let Manifest { name, limits, .. } = &version.manifest;
        let realm = extensions.realm().id().to_string();
        let member = extensions.realm().me();
        let (compiled, files) = extensions.compile(turn, &version.manifest, bytes).await?;
        let code = Self {
            compiled,
            run: record.run,
            settings: record.settings(),
            key: Mutex::default(),
            version: Arc::new(version.clone()),
            config: json!({"name": name, "realm": realm, "member": member, "settings": record.settings(), "limits": limits}).to_string(),
            flood: FloodGuard::new(version.manifest.limits.notices_per_hour),
            rate: RateLimit::per_minute(NonZeroU32::new(limits.calls_per_minute).unwrap_or(NonZeroU32::MIN)),
        };
        Ok((Arc::new(code), files))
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
    /// Reads the stored package of `version`.
    pub(crate) async fn package(&self, version: &Version) -> Result<Vec<u8>> {
        let path = version.component_path();
        let body = self.capsules.kept(&path, Freshness::Local).await?.ok_or_else(|| {
            Error::not_found(format!("component {path}: is gone; install the extension again"))
        })?;
        collect("component", body, IMAGE_BYTES_MAX).await
    }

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
        mut bytes: Vec<u8>,
    ) -> Result<(Compiled, StaticFiles)> {
        let dir = self.cache_dir.clone();
        let engine =
            self.engine.get_or_try_init(|| blocking(move || Engine::new(&dir).map(Arc::new)));
        let engine = Arc::clone(engine.await?);
        let is_app = manifest.http.is_some();
        let linked = blocking(move || {
            let _turn = turn;
            // Without the files and the other parts, the cache still has the code after one of them was edited.
            Parts::detach(&mut bytes)?;
            let (bytes, files) = StaticFiles::detach(bytes)?;
            let compiled = if is_app {
                let program = app::link(&engine, &bytes).map_err(|error| error.at("component"))?;
                Compiled::App(Arc::new(program))
            } else {
                Compiled::Plain(Arc::new(link_plain(&engine, &bytes)?))
            };
            Ok((compiled, files))
        });
        let (compiled, files) = linked.await?;
        // The visitors of an application may need nothing but its files and its contract.
        if manifest.contract.is_none()
            && matches!(&compiled, Compiled::App(app) if !app.has_handler())
        {
            return Err(Error::invalid(
                "component: exports neither wasi:http/incoming-handler@0.2 nor althing:extension/requests; \
                 add a handler for requests, or remove [http] from the manifest",
            ));
        }
        let takes_events = match &compiled {
            Compiled::Plain(program) => program.on_event.is_some(),
            Compiled::App(program) => program.on_event.is_some(),
        };
        if manifest.has_events() && !takes_events {
            return Err(Error::invalid(
                "extension: does not export on-event (plugin_on_event in a core module); add it, or remove \
                 `events`, `topics`, `readings`, `schedules` and `jobs` from the manifest",
            ));
        }
        Ok((compiled, files))
    }
}

/// Finds a function of `althing:extension`.
pub(crate) fn find_export(
    component: &Component,
    interface: &str,
    function: &str,
) -> Option<ComponentExportIndex> {
    // The engine resolves this name to any 1.x version of the interface.
    let name = format!("althing:extension/{interface}@1.0.0");
    let interface = component.get_export_index(None, name.as_str())?;
    component.get_export_index(Some(&interface), function)
}

fn link_plain(engine: &Engine, bytes: &[u8]) -> Result<PlainProgram> {
    if bytes.starts_with(b"\0asm\x01") {
        return raw::link(engine, bytes).map_err(|error| error.at("module"));
    }
    link_component(engine, bytes).map_err(|error| {
        if app::is_wasi_handler(engine, bytes) {
            return Error::invalid(
                "the component answers HTTP requests; add [http] to its manifest",
            );
        }
        error.reworded(format!("component: {}; {REMEDY}", error.message))
    })
}

fn link_component(engine: &Engine, bytes: &[u8]) -> Result<PlainProgram> {
    let mut linker = engine.linker();
    gate::define(&mut linker).map_err(|error| Error::internal(error.to_string()))?;
    let program = engine.load(bytes, &linker)?;
    let component = program.linked().component();
    let export =
        |interface, function| find_export(component, interface, function).map(Export::Component);
    let init = export("start", "init")
        .ok_or_else(|| Error::invalid("does not export althing:extension/start"))?;
    let cleanup = export("stop", "cleanup");
    let on_event = export("events", "on-event");
    Ok(PlainProgram { program, init, cleanup, on_event })
}
