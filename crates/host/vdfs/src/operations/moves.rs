//! Moving and hiding files and folders. The rules are in [`althing_capsules::moves`].

use super::{by_place, on_sys};
use crate::{Tree, api};
use althing_capsules::moves::{
    HideInput, HideStep, MoveCheck, MoveInput, MoveStep, Route, UnhideInput,
};
use althing_operations::{Context, Operation, Paths, with};
use althing_protocol::Result;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

pub(super) fn operations(tree: &Arc<Tree>) -> Vec<Operation> {
    vec![
        Operation::query(
            api::VDFS_CHECK_MOVE,
            "Says what a move would replace, and whether others would see more afterwards. Needs the move's grants.",
            // Listing those here would let an extension that asks for `query:vdfs.*` write and delete.
            on_sys(&["get"], "moves"),
            by_place,
            with(tree, check),
        )
        .example(json!({"moves": [{"from": "/photos/trip/", "to": "/photos/Rome/"}]})),
        Operation::local_action(
            api::VDFS_MOVE_FILES,
            "Moves a file or a folder, one transaction a call. A folder gains no reader unless you ask for that.",
            on_sys(&["get", "put", "delete"], "from and to"),
            by_place,
            with(tree, move_files),
        ).paths(Paths::of(&["from", "to"]).resumed_at("after"))
        .example(json!({"from": "/photos/trip/", "to": "/photos/Rome/"})),
        Operation::local_action(
            api::VDFS_HIDE,
            "Moves a file or a folder into the hidden folder of the caller, one transaction a call.",
            on_sys(&["get", "put", "delete"], "path"),
            by_place,
            with(tree, hide),
        ).paths(Paths::of(&["path", "folder"]).resumed_at("after"))
        .example(json!({"path": "/photos/a.jpg"})),
        Operation::local_action(
            api::VDFS_UNHIDE,
            "Puts a hidden file or folder back where it was, one transaction a call. Others then see it again.",
            on_sys(&["get", "put", "delete"], "path"),
            by_place,
            with(tree, unhide),
        ).paths(Paths::of(&["path"]).resumed_at("after"))
        .example(json!({"path": "/home/ann/hidden/photos/a.jpg"})),
    ]
}

/// The moves to check.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CheckMoveInput {
    /// One folder, or up to 1,000 files.
    pub moves: Vec<Route>,
}

async fn check(tree: Arc<Tree>, context: Context, input: CheckMoveInput) -> Result<MoveCheck> {
    tree.capsules.check_move(&context, &input.moves).await
}

async fn hide(tree: Arc<Tree>, context: Context, input: HideInput) -> Result<HideStep> {
    tree.capsules.hide(&context, input).await
}

async fn unhide(tree: Arc<Tree>, context: Context, input: UnhideInput) -> Result<HideStep> {
    tree.capsules.unhide(&context, input).await
}

async fn move_files(tree: Arc<Tree>, context: Context, input: MoveInput) -> Result<MoveStep> {
    tree.capsules.move_step(&context, &input).await
}
