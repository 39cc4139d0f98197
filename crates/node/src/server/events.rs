//! `GET /v1/events`: events of programs as server-sent events.

use super::http::parameters;
use super::watch::{refused, respond, start};
use super::{admitted::Admitted, refusal::Reply};
use crate::watch::{Watched, Watcher};
use althing_protocol::{Error, Result};
use axum::http::{HeaderMap, Uri};
use axum::response::Response;

/// Query parameters: `program`, `from`, and the repeatable `topic`.
#[derive(Debug, Default, PartialEq, Eq)]
struct EventsQuery {
    program: Option<String>,
    topics: Vec<String>,
    from: Option<u64>,
}

impl EventsQuery {
    fn read(uri: &Uri) -> Result<Self> {
        let mut asked = Self::default();
        for (name, value) in parameters::<Vec<(String, String)>>(uri)? {
            let refused = |why: &str| {
                Error::invalid(format!("parameters of {}: {name}={value}: {why}", uri.path()))
            };
            match name.as_str() {
                "topic" => asked.topics.push(value),
                "program" if asked.program.is_none() => asked.program = Some(value),
                "from" if asked.from.is_none() => {
                    let index = value.parse().map_err(|_| refused("is not an entry index"))?;
                    asked.from = Some(index);
                }
                "program" | "from" => return Err(refused("may be given only once")),
                _ => return Err(refused("is unknown; the parameters are program, topic and from")),
            }
        }
        Ok(asked)
    }
}

pub(super) async fn events(
    Admitted { host, caller }: Admitted,
    headers: HeaderMap,
    uri: Uri,
) -> Reply<Response> {
    let EventsQuery { program, topics, from } = EventsQuery::read(&uri)?;
    let start = start(&headers, from)?;
    let watched = Watched::Events { program, topics };
    let watcher = Watcher::open(&host, caller, watched, start).await?;
    // A browser fires its own `error` event when a connection breaks, so pages listen for `refused`. The API
    // promises `error` as well.
    Ok(respond(watcher, |error| (refused("refused", error) + &refused("error", error)).into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_query_parameters() {
        let of = |text: &'static str| EventsQuery::read(&Uri::from_static(text));
        let given = of("/v1/events?topic=a&program=p&topic=b%26c&from=7").unwrap();
        let topics = vec!["a".to_owned(), "b&c".to_owned()];
        assert_eq!(given, EventsQuery { program: Some("p".into()), topics, from: Some(7) });
        assert_eq!(of("/v1/events").unwrap(), EventsQuery::default());
        for bad in ["form=1", "from=-1", "from=", "from=1&from=2", "program=a&program=b"] {
            let uri = format!("/v1/events?{bad}").parse().unwrap();
            assert!(EventsQuery::read(&uri).is_err(), "{bad}");
        }
    }
}
