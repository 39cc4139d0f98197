//! The operations on the realm's address.

use crate::names::{NAMES, Names};
use crate::{Address, Authority, Standing, api};
use althing_context::records;
use althing_context::{Concluded, Transaction, access::write_need};
use althing_operations::{Context, Nothing, Operation, RequiredGrant, Requirement, with};
use althing_protocol::{Result, SYS};
use althing_realm::{Freshness, View};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

/// The address of the realm.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct AddressShown {
    /// For links and QR codes: the realm's name if that works, or else the address of a member. Null if no member listens
    /// on the network.
    pub url: Option<String>,
    /// The URL for S3 clients, if any member serves S3 on the network.
    pub s3_url: Option<String>,
    /// The realm's mDNS name.
    pub name: String,
    /// The name from the router's DNS.
    pub dns_name: Option<String>,
    /// The members that listen on the network, voters first.
    pub members: Vec<AddressMember>,
    /// The root CA certificate for all members, in PEM.
    pub authority: Option<String>,
    /// The CA certificate's SHA-256 fingerprint, in hexadecimal.
    pub authority_sha256: Option<String>,
    /// The id that tokens use to pin the CA, in hexadecimal.
    pub authority_id: Option<String>,
    /// Why this node does not respond to mDNS queries.
    pub silence: Option<String>,
}

/// A member that listens on the network.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AddressMember {
    /// The member's id.
    pub id: u64,
    /// The member's public key, in hexadecimal.
    pub node: String,
    /// The member's direct URL.
    pub url: String,
    /// Whether the member responds to mDNS queries when online.
    pub answers: bool,
}

/// A name for the realm.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AddressSetInput {
    /// `WORD` or `WORD.local` sets the mDNS name. Anything else sets the name used in the router's DNS.
    pub name: String,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

/// Selects who signs the change.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AddressSignInput {
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

pub(crate) fn all(address: &Arc<Address>) -> Vec<Operation> {
    let template = || Requirement::new(SYS, "put").at_path(NAMES);
    let need = |input: &AddressSignInput| Ok(write_need(NAMES, input.sign));
    vec![
        Operation::needing(
            api::ADDRESS_SHOW,
            "Shows the address of the realm, the members behind it, and the certificate that vouches for them.",
            RequiredGrant::new(SYS, "status"),
            with(address, show),
        ),
        Operation::local_action(
            api::ADDRESS_SET,
            "Names the realm on the home network. Links and bookmarks with the replaced name stop working.",
            template(),
            |input: &AddressSetInput| Ok(write_need(NAMES, input.sign)),
            with(address, set),
        )
        .example(json!({"name": "attic"})),
        Operation::local_action(
            api::ADDRESS_UNSET,
            "Forgets the realm's name from the router's DNS.",
            template(),
            need,
            with(address, unset),
        ),
        Operation::local_action(
            api::ADDRESS_NEW_AUTHORITY,
            "Replaces the certificate that vouches for all members. Each phone must then install the new one.",
            template(),
            need,
            with(address, new_authority),
        ),
    ]
}

async fn show(address: Arc<Address>, context: Context, _: Nothing) -> Result<AddressShown> {
    address.node.realm.view(context.read).await?;
    let directory = address.settled().await?;
    let members = directory.members.iter().map(|member| AddressMember {
        id: member.id,
        node: member.key.to_string(),
        url: member.url(),
        answers: member.answers(),
    });
    let authority = directory.authority.as_ref();
    Ok(AddressShown {
        url: address.url(),
        s3_url: directory.s3_address().map(|address| format!("https://{address}")),
        name: directory.names.local.clone(),
        dns_name: directory.names.dns.clone(),
        members: members.collect(),
        authority: authority.map(|authority| authority.certificate().to_owned()),
        authority_sha256: authority.and_then(Authority::sha256),
        authority_id: authority.and_then(Authority::id).map(|id| id.to_string()),
        silence: match address.standing() {
            Standing::Silent(silence) => Some(silence.to_string()),
            _ => None,
        },
    })
}

async fn set(address: Arc<Address>, context: Context, input: AddressSetInput) -> Result<Concluded> {
    change(&address, &context, input.sign, |names| names.with(&input.name)).await
}

async fn unset(
    address: Arc<Address>,
    context: Context,
    input: AddressSignInput,
) -> Result<Concluded> {
    change(&address, &context, input.sign, |names| Ok(Names { dns: None, ..names })).await
}

/// Requests a new CA by incrementing the generation. A member that listens on the network then creates it.
async fn new_authority(
    address: Arc<Address>,
    context: Context,
    input: AddressSignInput,
) -> Result<Concluded> {
    let next = |names: Names| Ok(Names { generation: names.generation.wrapping_add(1), ..names });
    change(&address, &context, input.sign, next).await
}

async fn change(
    address: &Address,
    context: &Context,
    client_signs: bool,
    edit: impl FnOnce(Names) -> Result<Names>,
) -> Result<Concluded> {
    let read = |view: &View| records::get::<Names>(view, NAMES);
    let stored = address.node.read(Freshness::Linearizable, read).await?;
    let revision = stored.as_ref().map_or(0, |entry| entry.revision);
    let names = stored.and_then(|entry| entry.record.ok()).filter(Names::are_sound);
    let value = records::encode(&edit(names.unwrap_or_default())?)?;
    let change = Transaction::default().put(NAMES, value).expect(NAMES, Some(revision));
    change.conclude(&address.node.realm, context, client_signs).await
}
