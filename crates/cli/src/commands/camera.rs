//! `althing camera`: folders that remember what they have received.

use crate::prelude::*;
use althing_capsules::{
    api::{
        CAMERA_ADD, CAMERA_DISMISS, CAMERA_LIST, CAMERA_PUT, CAMERA_REMOVE, CAMERA_RESEND,
        CameraDismissInput, CameraFolderInput, CameraPutInput,
    },
    camera::{CameraClient, CameraFolder, Delivered},
};

/// Manage camera folders, where a repeated upload adds only new photos
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
A camera folder remembers what it has received. A photo that you move, hide or delete does not come
back with the next backup, and deleting a photo on the phone deletes nothing here.

Examples:
  althing camera add /photos/camera
  althing camera list
  althing file put beach.jpg /photos/camera/ --again")]
pub(crate) enum Command {
    /// Make a folder a camera folder; it remembers its present files too
    Add {
        /// The folder, which need not exist
        folder: String,
    },
    /// List the camera folders, and when their phones last connected
    List,
    /// Make a camera folder an ordinary one; it keeps its files, and forgets those that have left
    #[command(visible_alias = "rm")]
    Remove {
        /// The folder
        folder: String,
    },
    /// Have the phones send all deleted photos again; moved and hidden ones stay out
    Resend {
        /// The camera folder
        folder: String,
    },
    /// Stop reporting a phone as silent, until it has connected again
    Dismiss {
        /// The phone, as `althing camera list` shows it
        device: String,
    },
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    let remote = context.remote().await?;
    match command {
        Command::Add { folder } => {
            let input = CameraFolderInput { folder };
            remote.send(CAMERA_ADD, &input).await?;
            context.out.show(&input, || format!("{} is a camera folder", input.folder))
        }
        Command::List => {
            let all = remote.send(CAMERA_LIST, &Nothing {}).await?;
            let rows = all.folders.iter().map(row);
            let none =
                "no camera folders that you can see; add one with `althing camera add FOLDER`";
            context.out.show(&all, || table(&["FOLDER", "LAST CONNECTED"], rows, none))?;
            context.out.note("other people's private camera folders are not listed");
            Ok(())
        }
        Command::Remove { folder } => {
            let input = CameraFolderInput { folder };
            remote.send(CAMERA_REMOVE, &input).await?;
            context.out.show(&input, || {
                format!("{} is an ordinary folder; a sync can now delete its files", input.folder)
            })
        }
        Command::Resend { folder } => {
            let input = CameraFolderInput { folder };
            remote.send(CAMERA_RESEND, &input).await?;
            context.out.show(&input, || {
                format!("{} accepts its deleted photos again; now run the backup app", input.folder)
            })
        }
        Command::Dismiss { device } => {
            let input = CameraDismissInput { device };
            remote.send(CAMERA_DISMISS, &input).await?;
            context.out.show(&input, || {
                format!("{} is not reported until it has connected again", input.device)
            })
        }
    }
}

fn row(camera: &CameraFolder) -> Vec<String> {
    let mut folder = camera.folder.clone();
    if !camera.except.is_empty() {
        folder += &format!(" except {}", camera.except.join(", "));
    }
    let describe = |client: &CameraClient| {
        let mark = if client.dismissed { " (dismissed)" } else { "" };
        let device = &client.device;
        match client.failing_since_us {
            Some(since_us) => format!("{device} fails to upload since {}", time(since_us)),
            None if client.has_connected => format!("{device} {}{mark}", time(client.seen_us)),
            None => format!("{device} never{mark}"),
        }
    };
    vec![folder, camera.clients.iter().map(describe).collect::<Vec<_>>().join(", ")]
}

/// Completes an upload to a camera folder, signing it if the user has a key.
pub(super) async fn deliver(remote: &Remote, input: CameraPutInput) -> Result<Delivered> {
    let input = CameraPutInput { sign: remote.signs(), ..input };
    let mut delivered = remote.send(CAMERA_PUT, &input).await?;
    delivered.change.index = remote.conclude(std::mem::take(&mut delivered.change)).await?;
    Ok(delivered)
}
