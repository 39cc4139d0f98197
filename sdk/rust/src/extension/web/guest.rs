//! The export of the component, for [`app!`](crate::app!).

use super::{App, Request, serve};
use crate::{
    Error,
    bindings::requests::exports::althing::extension::requests as wit,
    extension::guest::{Exports, connect},
};

impl<A: App> wit::Guest for Exports<A> {
    fn on_request(config: String, sent: wit::Request) -> Result<wit::Response, String> {
        let client = connect(&config)?;
        let mut request = Request::new(&sent.method, &sent.target).with_body(sent.body);
        for header in sent.headers {
            request = request.with_header(&header.name, &header.value);
        }
        let response = serve::<A>(&client, request).map_err(Error::into_text)?;
        let headers = response
            .headers()
            .iter()
            .map(|(name, value)| wit::Header { name: name.into(), value: value.into() })
            .collect();
        Ok(wit::Response { status: response.status(), headers, body: response.body })
    }
}
