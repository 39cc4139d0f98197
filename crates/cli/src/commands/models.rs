//! `althing models`: manages the ML models stored in the realm.

use super::{capsule::upload, grant};
use crate::{models_program, prelude::*};
use althing_client::Endpoint;
use althing_node::outputs::admin::Grant;
use althing_ocr::{
    Models, Origin,
    api::{
        InstallModelInput, ListModelsInput, MODELS_INSTALL, MODELS_LIST, MODELS_REMOVE,
        RemoveModelInput,
    },
    model::{self, ALL, EMBEDDINGS, LICENCE, LICENCE_URL, Model},
};
use althing_protocol::{NODE_ROLE, SYS};

/// Install, list and remove the models that read pictures (OCR) and texts (embeddings)
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
The program althing-models runs the models. If no member has it, `install` builds it here.

Examples:
  althing models install ocr
  althing models install ocr --from ~/Downloads
  althing models install embeddings
  althing models list")]
pub(crate) enum Command {
    /// Get a model, check its hashes, and keep it in the realm for all nodes
    Install {
        /// The model
        #[arg(value_parser = ALL.map(|model| model.name))]
        name: String,
        /// A folder or mirror with the model's files, or one of them [default: the model hub]
        #[arg(long, value_name = "FILE|DIR|URL")]
        from: Option<String>,
        /// Install the model even if the realm already has it
        #[arg(long)]
        force: bool,
    },
    /// List the models, and say whether they are installed
    List,
    /// Remove a model from the realm
    #[command(visible_alias = "rm")]
    Remove {
        /// The model
        #[arg(value_parser = ALL.map(|model| model.name))]
        name: String,
    },
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    let remote = context.remote().await?;
    let all = remote.send(MODELS_LIST, &ListModelsInput {}).await?;
    let installs = matches!(command, Command::Install { .. });
    if all.lack.is_some() && installs {
        provide_program(context, &remote).await?;
    }
    let has = |name: &str| all.models.iter().any(|model| model.name == name && model.installed);
    let (name, index, state) = match command {
        Command::List => return context.out.show(&all, || list(&all)),
        Command::Install { name, from: None, force: false } if has(&name) => {
            (name, None, "already installed")
        }
        Command::Install { name, from, .. } => {
            let model = model::named(&name)?;
            let origin = from.map_or(Ok(Origin::Hub), |from| Origin::parse(model, &from))?;
            context.out.say(format!("{}, by {}", model.title, model.makers))?;
            context.out.say(format!("licence: {LICENCE}, {LICENCE_URL}"))?;
            (name, install(&remote, model, &origin).await?, "installed")
        }
        Command::Remove { name } if !has(&name) => (name, None, "not installed"),
        Command::Remove { name } => {
            let input = RemoveModelInput { name: name.clone(), sign: false };
            (name, remote.transact(MODELS_REMOVE, &input).await?, "removed")
        }
    };
    if let Err(error) = let_nodes_index(&remote, &name, installs).await {
        context.out.note(&format!("grants for indexing: unchanged: {}", error.message));
    }
    let title = model::named(&name)?.title;
    let document = json!({ "name": name, "model": title, "licence": LICENCE, "index": index });
    context.out.show(&document, || format!("model {name}: {state}"))
}

/// Grants or revokes the permissions that the leader needs to index new files.
pub(super) async fn let_nodes_index(remote: &Remote, model: &str, may: bool) -> Result<()> {
    if model != EMBEDDINGS.name {
        return Ok(());
    }
    let nodes = format!("role:{NODE_ROLE}");
    let files = Grant { prefix: Some("/".into()), ..grant::draft(&nodes, SYS, "get|list|put") };
    let ocr = grant::draft(&nodes, "node", "ocr");
    for (wanted, right) in [(ocr, "use OCR"), (files, "read and write outside private folders")] {
        if !may {
            grant::take_back(remote, &wanted).await?;
        } else if grant::id_of(remote, &wanted).await?.is_none() {
            let id = grant::add(remote, &wanted).await?.output.id;
            remote.out.note(&format!("grant {id}: to index new files, {nodes} may now {right}"));
        }
    }
    Ok(())
}

fn list(all: &Models) -> String {
    let rows = all.models.iter().map(|each| {
        let state = if each.installed { "installed" } else { "not installed" };
        [&each.name, &each.model, &size(each.size), &each.licence, state].map(str::to_owned).into()
    });
    let models = table(&["NAME", "MODEL", "SIZE", "LICENCE", "STATE"], rows, "no models");
    match &all.lack {
        Some(lack) => format!("{models}\n\nNo model can run: {}", printable(lack)),
        None => models,
    }
}

/// Finds or builds `althing-models`. Failure only prints a note, since a model can be stored before any member can run
/// it.
pub(super) async fn provide_program(context: &Context, remote: &Remote) -> Result<()> {
    let is_here =
        context.globals.url.is_none() && Endpoint::discover(&context.find_data()?).is_ok();
    let built = if is_here { models_program::find_or_build().await.err() } else { None };
    let all = remote.send(MODELS_LIST, &ListModelsInput {}).await?;
    if let Some(lack) = all.lack {
        let lack = built.map_or(lack, |error| error.message);
        context.out.note(&format!("no model can run yet: {lack}"));
    }
    Ok(())
}

pub(super) async fn install(remote: &Remote, model: &Model, from: &Origin) -> Result<Option<u64>> {
    let mut fetched = Vec::new();
    for file in &model.files {
        remote.out.note(&format!("getting {} ({})", from.place(model, file), size(file.size)));
        let bar = remote.out.bar("{wide_bar} {bytes} of {total_bytes}");
        bar.set_length(file.size);
        fetched.push((model.path(file), from.fetch(model, file, |bytes| bar.inc(bytes)).await?));
    }
    // Upload only after all downloads finish, because an open upload could expire during a slow download.
    let mut uploads = Vec::new();
    for (path, bytes) in fetched {
        uploads.push(upload(&remote.client, &path, bytes).await?);
    }
    let input = InstallModelInput { name: model.name.into(), uploads, sign: false };
    remote.transact(MODELS_INSTALL, &input).await
}
