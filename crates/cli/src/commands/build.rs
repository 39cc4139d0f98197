//! `althing build`.

mod application;
pub(super) mod driver;

use super::inspect::{self, Inspected};
use crate::{
    bundle, checkout,
    package::static_files,
    prelude::*,
    shipped::{self, ShippedPackages},
    values::file_error,
};
use althing_operations::task::spawn_blocking;
use althing_packaging::{Built, Project, Tools, read_manifest, write_if_changed};
use std::{
    fs,
    path::{Path, PathBuf},
};

/// Build a project: an application, a program, an extension, a task, a plugin or a transform
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The package is DIR/build/NAME.wasm with its manifest NAME.toml. A plugin in Python becomes
DIR/build/NAME.py. The output of the compiler goes to stderr. The command installs missing tools:
system packages if it has permission, other tools into the directory named by the environment
variable ALTHING_TOOLS [default: althing/tools in the user's cache directory, or target/tools for a
binary in its checkout].

Examples:
  althing build
  althing build guestbook --json")]
pub(crate) struct Args {
    /// The project
    #[arg(default_value = ".")]
    dir: PathBuf,
    /// Directory for the package [default: DIR/build]
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Use the versions in the lock files, and fail if a lock file would have to change
    #[arg(long)]
    locked: bool,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    let project = Project::open(&args.dir)?;
    let out = args.out.unwrap_or_else(|| out(&project));
    if project.is_script() {
        return script(context, &project, out).await;
    }
    let tools = if args.locked { tools()?.locked() } else { tools()? };
    let built = build_into(&project, tools, out).await?;
    let inspected = inspect::read(&built.component)?;
    let permission = if built.is_driver { driver::permission(&project)? } else { None };
    let mut document = json!({
        "program": project.name(), "version": project.manifest().package.version,
        "language": project.language().name(), "component": built.component,
        "manifest": built.manifest, "inspection": inspected.document(),
    });
    let mut text = match project.manifest().is_application {
        true => application::shown(&project, &built),
        false => shown(&built, &inspected),
    };
    if built.is_driver && inspected.is_accepted() {
        document["file"] = json!(built.component);
        document["permission"] = json!(permission);
        text += &driver::advice(context, project.name(), &built.component, permission.as_deref());
    }
    context.out.show(&document, || text)?;
    verdict(inspected.is_accepted())
}

/// Builds a Python plugin, which has no component to inspect.
async fn script(context: &Context, project: &Project, out: PathBuf) -> Outcome {
    let permission = driver::permission(project)?;
    let file = driver::script(project, out).await?;
    let document = json!({
        "program": project.name(), "version": project.manifest().package.version,
        "language": project.language().name(), "file": file, "permission": permission,
    });
    context.out.show(&document, || {
        let pairs = [("file", here(&file)), ("kind", "plugin in Python".to_owned())];
        fields(&pairs) + &driver::advice(context, project.name(), &file, permission.as_deref())
    })
}

/// Resolves `source` (a shipped package, project or file) to a component, building it if needed.
///
/// Shipped names take precedence: a local `receipts` folder probably holds pictures, and building a project runs its
/// code.
pub(super) async fn component(
    out: Output,
    collection: ShippedPackages,
    source: &Path,
) -> Result<PathBuf> {
    let ShippedPackages { kind, folder, names: shipped } = collection;
    if let Some(name) = shipped.iter().find(|name| source.as_os_str() == **name) {
        if Project::open(source).is_ok() {
            out.note(&format!("{name} is the shipped {kind}; for your project, write ./{name}"));
        }
        return shipped_package(out, folder, name).await;
    }
    if source.is_dir() {
        return Ok(build(&Project::open(source)?).await?.component);
    }
    if matches!(source.try_exists(), Ok(false)) {
        return Err(Error::not_found(format!(
            "{}: not found; name a .wasm file, the folder of a project, or a shipped {kind}: {}",
            source.display(),
            shipped.join(", ")
        )));
    }
    Ok(source.to_owned())
}

/// Returns the path to a shipped component, next to its manifest. Builds it if the binary has no bundle.
pub(super) async fn shipped_package(out: Output, folder: &str, name: &str) -> Result<PathBuf> {
    if let Some(component) = bundle::unpack(folder, name, &shipped::build_folder(&tools()?))? {
        return Ok(component);
    }
    out.note(&format!("{name}: building; the first build can take a few minutes"));
    build_shipped(folder, name).await
}

/// Reads a shipped plugin or transform. Builds it if the binary has no bundle.
pub(super) async fn shipped_image(folder: &'static str, name: &'static str) -> Result<Vec<u8>> {
    if let Some(image) = blocking(move || bundle::component(folder, name)).await? {
        return Ok(image);
    }
    let file = build_shipped(folder, name).await?;
    fs::read(&file).map_err(|e| file_error(&file, &e))
}

/// Builds a shipped package from its sources, and returns the path of its component.
pub(super) async fn build_shipped(folder: &str, name: &str) -> Result<PathBuf> {
    let tools = tools()?.locked();
    let folder = folder.to_owned();
    let name = name.to_owned();
    blocking(move || shipped::build(&folder, &name, &tools)).await
}

/// Builds `project` into its default output directory.
pub(super) async fn build(project: &Project) -> Result<Built> {
    build_into(project, tools()?, out(project)).await
}

/// Builds `project` into the directory `out`, on a blocking thread.
pub(super) async fn build_into(project: &Project, tools: Tools, out: PathBuf) -> Result<Built> {
    let project = project.clone();
    blocking(move || {
        // Report manifest errors before the slow build, if the project kind is evident from the manifest.
        if project.manifest().extension_key.is_some() {
            check_extension(&project)?;
        }
        if project.manifest().is_application {
            return application::build(&project, &tools, &out);
        }
        let built = project.build(&tools, &out)?;
        if built.is_extension {
            check_extension(&project)?;
            attach_static_files(&project, &built.component)?;
        }
        Ok(built)
    })
    .await
}

/// Validates an extension manifest like a node would, except for operation names.
fn check_extension(project: &Project) -> Result<()> {
    read_manifest::<althing_extensions::Manifest>(&project.dir().join("althing.toml"))?.check()
}

/// Packs an app's static files into its built `component`, so that the package is complete without the project.
fn attach_static_files(project: &Project, component: &Path) -> Result<()> {
    let manifest = project.dir().join("althing.toml");
    let http = read_manifest::<althing_extensions::Manifest>(&manifest)?.http;
    let Some(folder) = http.and_then(|http| http.files) else { return Ok(()) };
    let image = fs::read(component).map_err(|e| file_error(component, &e))?;
    write_if_changed(component, &static_files::attach(image, component, &manifest, &folder, None)?)
}

/// Runs `work` on the blocking thread pool.
pub(super) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T> + Send + 'static,
) -> Result<T> {
    let done = spawn_blocking(work).await;
    done.unwrap_or_else(|e| Err(Error::internal(format!("a thread of this command: {e}"))))
}

/// Returns the default output directory for `project`.
pub(super) fn out(project: &Project) -> PathBuf {
    project.dir().join("build")
}

/// Returns the user's build tools, set up to report progress on stderr.
pub(super) fn tools() -> Result<Tools> {
    Tools::of_user(checkout::tools(), |text| eprintln!("{text}"))
}

fn shown(built: &Built, inspected: &Inspected) -> String {
    let component = here(&built.component);
    let mut pairs = vec![("component", component.clone()), ("manifest", here(&built.manifest))];
    pairs.extend(inspected.summary());
    if !built.is_driver {
        pairs.extend(inspected.next(&component));
    }
    fields(&pairs) + &inspected.refusals()
}

/// Shortens a path relative to the current directory.
pub(super) fn here(path: &Path) -> String {
    let here = std::env::current_dir().ok();
    let below = here.and_then(|here| path.strip_prefix(here).ok().map(Path::to_owned));
    output::printable(&below.as_deref().unwrap_or(path).display().to_string()).into_owned()
}
