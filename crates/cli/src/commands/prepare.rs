//! Compiling an image on the node, while a bar shows how far it is.

use crate::{package::Package, prelude::*};
use althing_node::{
    api::realm::{IMAGE_PREPARE, IMAGE_STATUS, ImageInput},
    outputs::programs::{ImageState, ImageStatus},
};
use althing_packaging::Patience;
use std::time::Duration;

/// How often the node is asked.
const POLL: Duration = Duration::from_millis(100);

/// Has the node compile an image that it has, and waits until it can be called: what comes after is
/// quick.
pub(super) async fn prepare(context: &Context, remote: &Remote, package: &Package) -> Result<()> {
    let image = package.hash.to_string();
    let input = ImageInput { image: image.clone() };
    let mut status = remote.send(IMAGE_PREPARE, &input).await?;
    let bar = context
        .out
        .bar("{msg} {bar:30} {pos}/{len} functions, {elapsed}")
        .with_message(format!("compiling {}", package.program));
    // Where no bar is seen.
    let is_silent = bar.is_hidden() && !context.out.json();
    let _patience = is_silent.then(|| Patience::with(format!("compiling {}", package.program)));
    while status.state == ImageState::Compiling {
        bar.set_length(status.functions_total.into());
        bar.set_position(status.functions_done.into());
        tokio::time::sleep(POLL).await;
        status = remote.send(IMAGE_STATUS, &input).await?;
    }
    outcome(&image, status)
}

fn outcome(image: &str, status: ImageStatus) -> Result<()> {
    let reason = status.reason.unwrap_or_default();
    match status.state {
        ImageState::Ready => Ok(()),
        ImageState::Refused => Err(Error::invalid(reason)),
        _ if reason.is_empty() => Err(Error::unavailable(format!(
            "image {image}: the node did not compile it; deploy it again"
        ))),
        _ => Err(Error::unavailable(reason)),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use althing_protocol::Kind;

    #[test]
    fn what_is_not_ready_is_an_error_that_says_why() {
        let after = |state, reason: Option<&str>| {
            let reason = reason.map(Into::into);
            outcome("abc", ImageStatus { state, functions_done: 0, functions_total: 0, reason })
        };
        after(ImageState::Ready, None).unwrap();
        let refused = after(ImageState::Refused, Some("imports `x`")).unwrap_err();
        assert_eq!((refused.kind, refused.message.as_str()), (Kind::Invalid, "imports `x`"));
        let failed = after(ImageState::Present, Some("disk full")).unwrap_err();
        assert_eq!((failed.kind, failed.message.as_str()), (Kind::Unavailable, "disk full"));
        let gone = after(ImageState::Absent, None).unwrap_err();
        assert!(gone.message.contains("image abc"), "{gone}");
    }
}
