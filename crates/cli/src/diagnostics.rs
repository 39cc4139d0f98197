//! Logging to stderr, as human-readable text or JSON lines.

mod log_file;

pub(crate) use log_file::LogFile;

use althing_protocol::{Error, Result};
use serde_json::{Map, Value, json};
use std::{env, fmt, io, time::SystemTime};
use tracing::{
    Event, Subscriber,
    field::{Field, Visit},
};
use tracing_subscriber::{
    EnvFilter,
    fmt::{FmtContext, FormatEvent, FormatFields, format::Writer},
    registry::LookupSpan,
};

/// Environment variable for the log format. `ALTHING_LOG_FORMAT` would be parsed as a key in the node's `[log]`
/// section.
const FORMAT: &str = "ALTHING_DIAGNOSTICS";

/// Whether a log format or filter is set in the environment.
pub(crate) fn are_configured() -> bool {
    [FORMAT, "ALTHING_LOG"].iter().any(|variable| env::var_os(variable).is_some())
}

/// The log output format.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Format {
    Text,
    Json,
}

impl Format {
    /// Reads the log format from the environment.
    ///
    /// # Errors
    /// Returns `invalid` for an unknown format. With a fallback, a log collector would silently drop every line.
    pub(crate) fn from_environment() -> Result<Self> {
        let name = env::var_os(FORMAT).unwrap_or_default();
        match name.to_string_lossy().trim().to_ascii_lowercase().as_str() {
            "" | "text" => Ok(Self::Text),
            "json" => Ok(Self::Json),
            _ => Err(Error::invalid(format!(
                "{FORMAT} {name:?}: is not a known format; use text or json"
            ))),
        }
    }

    /// Installs the global subscriber, which writes events matching `filter` to stderr.
    pub(crate) fn start(self, filter: EnvFilter) {
        let builder =
            tracing_subscriber::fmt().with_env_filter(filter).with_writer(log_file::Stderr);
        match self {
            Self::Text => builder.with_ansi(io::IsTerminal::is_terminal(&io::stderr())).init(),
            Self::Json => {
                builder.event_format(JsonLines).init();
                std::panic::set_hook(Box::new(|panic| {
                    let backtrace = std::backtrace::Backtrace::capture();
                    tracing::error!(thread = std::thread::current().name(), %backtrace, "{panic}");
                }));
            }
        }
    }
}

struct JsonLines;

impl<S, N> FormatEvent<S, N> for JsonLines
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(
        &self,
        _: &FmtContext<'_, S, N>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let mut fields = Fields::default();
        event.record(&mut fields);
        let message = fields.0.remove("message").unwrap_or_else(|| "".into());
        // Nest the event's own fields, so that they cannot shadow the time or the level.
        let line = json!({
            "time": humantime::format_rfc3339_micros(SystemTime::now().max(SystemTime::UNIX_EPOCH)).to_string(),
            "level": event.metadata().level().as_str().to_ascii_lowercase(),
            "target": event.metadata().target(),
            "message": message,
            "fields": fields.0,
        });
        writeln!(writer, "{line}")
    }
}

/// Collects an event's fields as JSON, preserving numbers and booleans.
#[derive(Default)]
struct Fields(Map<String, Value>);

impl Fields {
    fn add(&mut self, field: &Field, value: impl Into<Value>) {
        self.0.insert(field.name().to_owned(), value.into());
    }
}

impl Visit for Fields {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        self.add(field, format!("{value:?}"));
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        self.add(field, value);
    }

    fn record_bool(&mut self, field: &Field, value: bool) {
        self.add(field, value);
    }

    fn record_u64(&mut self, field: &Field, value: u64) {
        self.add(field, value);
    }

    fn record_i64(&mut self, field: &Field, value: i64) {
        self.add(field, value);
    }

    fn record_f64(&mut self, field: &Field, value: f64) {
        self.add(field, value);
    }
}
