//! Lists the programs with their images and managers.

use super::{Nothing, need_sys, reading};
use crate::{api, errors::internal, show::is_zero};
use althing_machine::{Machine, capsules::holdings};
use althing_operations::{Operation, actor::ShownFailure};
use althing_protocol::{Error, Result, v1};
use althing_realm::Realm;
use althing_state::View;
use data_encoding::HEXLOWER;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

pub(super) fn operations(realm: &Arc<Realm>) -> Vec<Operation> {
    vec![
        Operation::needing(
            api::PROGRAM_LIST,
            "Lists the programs of the realm and their images.",
            need_sys("programs"),
            reading(realm, list),
        ),
        Operation::needing(
            api::PROGRAM_SHOW,
            "Shows a program: its images, its owner and, on request, the number of its keys.",
            need_sys("programs"),
            reading(realm, show),
        )
        .example(json!({"program": "counter"})),
    ]
}

/// The programs of the realm.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Programs {
    /// One item for each program.
    pub programs: Vec<Program>,
}

/// A program of the realm.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Program {
    /// The program's id.
    pub program: String,
    /// The active image, which handles calls.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub active: Option<Image>,
    /// The image that can be activated next.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub staged: Option<Image>,
    /// Earlier images, newest first. A rollback can activate them again.
    pub versions: Vec<Image>,
    /// Public key of the program's owner, who may manage it.
    pub owner: String,
    /// The role whose members may manage the program like its owner.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// Public keys of the program's publishers. One of them must have signed each new image. Empty:
    /// images need no signature.
    pub publishers: Vec<String>,
    /// Present while the program is disabled: it refuses calls and queries.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub disabled: Option<Disabled>,
    /// Present while a contract's data is brought to another version: it refuses calls and queries.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub upgrade: Option<ContractUpgrade>,
    /// Such an upgrade that failed and was undone, until the next one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undone: Option<ContractUpgrade>,
    /// Number of capsules that the program holds. Absent if there are none.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub held_capsules: u64,
    /// Total size of the held capsules, counting each once. Absent if there are none.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub held_bytes: u64,
}

/// A version of a program: a component and its manifest.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Image {
    /// BLAKE3 of the component.
    pub image: String,
    /// `contract`, `actor` or `placement`.
    pub kind: String,
    /// The manifest with which the image was staged.
    #[serde(flatten)]
    pub manifest: v1::Manifest,
    /// Index of the entry that staged the image.
    pub staged_index: u64,
    /// Index of the entry that last activated the image.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub activated_index: Option<u64>,
    /// Public key of the publisher that signed the image.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub publisher: Option<String>,
}

/// The entry that disabled a program.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Disabled {
    /// Index of the entry that disabled the program.
    pub index: u64,
    /// Public key that disabled the program.
    pub key: String,
    /// Whether the program's keys are being deleted. If so, the program cannot be enabled again.
    pub removing: bool,
}

/// A contract's change of version that takes many entries.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ContractUpgrade {
    /// The version that it leads to.
    pub to: Image,
    /// Index of the entry that began it.
    pub index: u64,
    /// `preparing` the tables, `migrating`, `finishing` or `undoing`.
    pub phase: String,
    /// The steps so far. While finishing or undoing, those that are left.
    pub steps: u64,
    /// Why it is undone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<ShownFailure>,
}

fn contract_upgrade(upgrade: v1::ContractUpgrade) -> ContractUpgrade {
    let phase = if upgrade.failure.is_some() {
        "undoing"
    } else if upgrade.is_active {
        "finishing"
    } else if upgrade.changes.is_empty() {
        "migrating"
    } else {
        "preparing"
    };
    ContractUpgrade {
        to: image(upgrade.image.unwrap_or_default()),
        index: upgrade.index,
        phase: phase.into(),
        steps: upgrade.steps,
        failure: upgrade.failure.map(Into::into),
    }
}

/// The name of an image's kind.
pub(super) fn kind(info: &v1::ImageInfo) -> &'static str {
    match info.kind() {
        v1::image_info::Kind::Contract => "contract",
        v1::image_info::Kind::Actor => "actor",
        v1::image_info::Kind::Placement => "placement",
    }
}

fn image(info: v1::ImageInfo) -> Image {
    let kind = kind(&info).to_owned();
    Image {
        image: HEXLOWER.encode(&info.image),
        kind,
        manifest: info.manifest.unwrap_or_default(),
        staged_index: info.staged,
        activated_index: (info.activated > 0).then_some(info.activated),
        publisher: info.signature.map(|signature| HEXLOWER.encode(&signature.publisher)),
    }
}

fn program(view: &View, info: v1::ProgramInfo) -> Result<Program> {
    let publishers = info.publishers.unwrap_or_default().keys;
    let held = holdings(view, &info.program).map_err(internal)?;
    Ok(Program {
        upgrade: info.upgrade.map(contract_upgrade),
        undone: info.undone.map(contract_upgrade),
        held_capsules: held.capsules,
        held_bytes: held.bytes,
        program: info.program,
        active: info.active.map(image),
        staged: info.staged.map(image),
        versions: info.versions.into_iter().map(image).collect(),
        owner: HEXLOWER.encode(&info.owner),
        role: Some(info.role).filter(|role| !role.is_empty()),
        publishers: publishers.iter().map(|key| HEXLOWER.encode(key)).collect(),
        disabled: info.disabled.map(|disabled| Disabled {
            index: disabled.index,
            key: HEXLOWER.encode(&disabled.author),
            removing: disabled.removing,
        }),
    })
}

fn list(machine: &Machine, view: &View, _: Nothing) -> Result<Programs> {
    let programs = machine.programs(view).map_err(internal)?;
    let programs = programs.into_iter().map(|info| program(view, info));
    Ok(Programs { programs: programs.collect::<Result<_>>()? })
}

/// Identifies a program.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ShowInput {
    /// The program's id.
    pub program: String,
    /// Whether to count the program's keys, which requires scanning them.
    #[serde(default)]
    pub count_keys: bool,
}

/// A program, with the number of its keys.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Shown {
    /// The program.
    #[serde(flatten)]
    pub program: Program,
    /// Number of the program's keys. Present if `count_keys` was set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keys: Option<u64>,
    /// Whether the count was cut short. Counting stops at 100,000 keys or 64 MiB of keys and values.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keys_more: Option<bool>,
    /// Number of rows in a contract's tables. Absent if there are none.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub rows: u64,
    /// The version of the program's data. Absent until the program is activated under semantics 3.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data: Option<DataVersion>,
    /// The calls and jobs that a contract has scheduled, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub later: Option<LaterWork>,
}

/// The later work of a contract.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct LaterWork {
    /// The items that wait for their time, or for their job.
    pub waiting: u64,
    /// Those of them whose call has failed, and will be tried again.
    pub failing: u64,
}

/// The version of a program's keys, or of its actors' states.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct DataVersion {
    /// The version that the next migration starts from.
    pub version: String,
    /// Index of the entry in which the data advanced to this version.
    pub index: u64,
    /// The previous version. Absent for the first one, and for those from before semantics 3.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
    /// Whether `migrate` converted the data from the version `from`.
    pub migrated: bool,
}

pub(super) fn find(machine: &Machine, view: &View, program: &str) -> Result<v1::ProgramInfo> {
    machine.program(view, program).map_err(internal)?.ok_or_else(|| {
        Error::not_found(format!(
            "program {program}: not in this realm; `althing programs` lists its programs"
        ))
    })
}

fn show(machine: &Machine, view: &View, input: ShowInput) -> Result<Shown> {
    let info = find(machine, view, &input.program)?;
    let tables = machine.tables(view, &info.program).map_err(internal)?;
    let rows = tables.iter().map(|(_, count)| count.rows).sum();
    let counted = input.count_keys.then(|| machine.program_keys(view, &info.program));
    let (keys, keys_more) = counted.transpose().map_err(internal)?.unzip();
    let data = machine.data_version(view, &info).map_err(internal)?.map(|data| DataVersion {
        version: data.version,
        index: data.index,
        from: data.from,
        migrated: data.migrated,
    });
    let mut agendas = machine.agendas(view).map_err(internal)?.into_iter();
    let later = agendas.find(|(program, agenda)| *program == info.program && agenda.items > 0);
    let later =
        later.map(|(_, agenda)| LaterWork { waiting: agenda.items, failing: agenda.failing });
    Ok(Shown { program: program(view, info)?, keys, keys_more, rows, data, later })
}
