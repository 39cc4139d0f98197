//! The dispatcher, which authorises and routes instructions.

use crate::{
    Contents, Halt, Native,
    contract::Contracts,
    grants::{GrantTable, Read, check_reach},
    idempotency,
    natives::{self, Natives},
    programs,
    semantics::is_switch,
    sessions,
};
use althing_protocol::{Batch, Cause, Error, Hash, RealmId, RequiredGrant, Result, SEMANTICS, v1};
use althing_sandbox::Image;
use althing_state::View;
use std::{fmt, sync::Arc};

/// The source of images. The realm provides each image before the machine needs it.
pub trait Images: Send + Sync {
    /// Returns the compiled image for `hash`. The inner error is a deterministic rejection, identical on every node.
    ///
    /// # Errors
    /// If the image is missing on this node or unreadable.
    fn image(&self, hash: &Hash) -> Result<Result<Arc<Image>>, Halt>;

    /// The compiled image of `hash`, if it is in memory. Never waits, so it must not affect any outcome.
    fn ready(&self, _hash: &Hash) -> Option<Arc<Image>> {
        None
    }

    /// The bytes of the image `hash`. Only needed when staging fails under an old semantics version, to produce that
    /// version's error message.
    ///
    /// # Errors
    /// If the image is missing on this node or unreadable.
    fn component(&self, hash: &Hash) -> Result<Vec<u8>, Halt> {
        Err(Halt::new(format!("image {hash}: its bytes are not kept here")))
    }
}

/// The deterministic core of one realm.
pub struct Machine {
    pub(crate) realm: RealmId,
    pub(crate) natives: Natives,
    pub(crate) contracts: Arc<Contracts>,
    /// The highest semantics version that this machine runs.
    pub(crate) semantics_max: u32,
}

/// An instruction that has not been checked yet.
#[derive(Clone, Copy)]
pub(crate) struct Asked<'a> {
    pub(crate) batch: &'a Batch,
    /// The highest sequence number decided in its session.
    pub(crate) highest: u64,
    pub(crate) sequence: u64,
    pub(crate) instruction: &'a v1::Instruction,
    pub(crate) now_us: u64,
    /// Whether the entry's `semantics` field is set, or can still be set.
    pub(crate) may_switch: bool,
}

/// The verdict on one instruction. It is computed at intake and again at apply, where it is final.
pub(crate) enum Verdict {
    /// Run the instruction. Holds the active image if the program is a contract.
    Run(Option<v1::ImageInfo>),
    Decided(v1::Outcome),
    /// Its idempotency key has this outcome already. The sequence number is used up.
    Repeated(v1::Outcome),
    /// Refused without using up a sequence number. Nothing is recorded.
    Unseated(Error),
    /// Refused for its args, grant or route. The sequence number is used up.
    Refused(Error),
}

impl Machine {
    /// Creates a machine with `sys`, `actor`, capsules, jobs, leases, people, tables, and the given extra families of `sys` methods.
    ///
    /// # Panics
    /// When a family's id is taken or malformed, or a family claims to exist in the first semantics version.
    pub fn new(realm: RealmId, images: Arc<dyn Images>, families: Vec<Box<dyn Native>>) -> Self {
        let natives = Natives::new(realm, Arc::clone(&images), families);
        let contracts = Arc::new(Contracts::new(images, None));
        Self { realm, natives, contracts, semantics_max: SEMANTICS }
    }

    /// Gives the machine access to capsule contents. Without it, the machine halts at an entry that opens or creates a
    /// capsule.
    #[must_use]
    pub fn with_contents(self, contents: Arc<dyn Contents>) -> Self {
        let images = Arc::clone(&self.contracts.images);
        Self { contracts: Arc::new(Contracts::new(images, Some(contents))), ..self }
    }

    /// Whether `program` is part of the binary.
    pub fn is_native(&self, program: &str) -> bool {
        natives::PROGRAMS.contains(&program)
    }

    /// The grant table of `view`.
    pub fn grants(&self, view: &View) -> Result<Arc<GrantTable>, Halt> {
        self.contracts.grants.get(view)
    }

    pub(crate) fn check_realm(&self, batch: &Batch) -> Result<()> {
        if batch.realm == self.realm {
            return Ok(());
        }
        Err(Error::invalid(format!(
            "envelope for realm {}: this is realm {}; sign for this one",
            batch.realm, self.realm
        )))
    }

    /// Checks the session, then the device, the idempotency key, grants and ownership, then the route. Calls `granted` with the id of each grant used.
    pub(crate) fn verdict(
        &self,
        state: &impl Read,
        table: &GrantTable,
        asked: &Asked<'_>,
        mut granted: impl FnMut(u64),
    ) -> Result<Verdict, Halt> {
        let Asked { batch, instruction, now_us, .. } = *asked;
        let device = table.device(&batch.author);
        let author = &table.person_of(&batch.author);
        if let Some(verdict) = sessions::verdict(state, asked)? {
            return Ok(verdict);
        }
        let opens = is_session_open(instruction);
        if opens != (batch.session == 0) || (opens && instruction.idempotency.is_some()) {
            return Ok(Verdict::Unseated(Error::invalid(
                "session 0 opens sessions and does nothing else: sys/session_open goes there, all \
                 other instructions into an open session",
            )));
        }
        if device.is_some_and(|device| !device.is_live(now_us)) {
            let error = signed_out(&batch.author);
            return Ok(if opens { Verdict::Unseated(error) } else { Verdict::Refused(error) });
        }
        if opens {
            return Ok(match table.knows(author, now_us) {
                true => Verdict::Run(None),
                // Not recorded, so a key without grants cannot add to the state.
                false => Verdict::Unseated(stranger(author)),
            });
        }
        match idempotency::first_outcome(state, table.semantics(), author, instruction)? {
            Ok(None) => {}
            Ok(Some(outcome)) => return Ok(Verdict::Repeated(outcome)),
            Err(error) => return Ok(Verdict::Refused(error)),
        }
        let needs = match self.needs(table.semantics(), asked) {
            Ok(needs) => needs,
            Err(error) => return Ok(Verdict::Refused(error)),
        };
        for need in &needs {
            if let Some(Err(error)) = device.map(|device| check_reach(device, need)) {
                return Ok(Verdict::Refused(error));
            }
            match table.granting_id(author, need, now_us) {
                Ok(id) => granted(id),
                Err(error) => return Ok(Verdict::Refused(error)),
            }
            if let Err(error) = programs::check_manager(state, table, author, need, now_us)? {
                return Ok(Verdict::Refused(error));
            }
        }
        if self.is_native(&instruction.program_id) {
            return Ok(Verdict::Run(None));
        }
        Ok(match programs::contract(state, &instruction.program_id)? {
            Ok(image) => Verdict::Run(Some(image)),
            Err(error) => Verdict::Refused(error),
        })
    }

    /// The grants that the author of an instruction needs.
    ///
    /// # Errors
    /// `invalid` or `not-found` if a native program rejects the method or arguments.
    pub(crate) fn needs(&self, semantics: u32, asked: &Asked<'_>) -> Result<Vec<RequiredGrant>> {
        let instruction = asked.instruction;
        // Binaries that predate semantics switching also apply this entry, so the outcome must match theirs.
        if !asked.may_switch && is_switch(instruction) {
            return Err(self.natives.sys.unknown(semantics, &instruction.method));
        }
        self.needs_of(semantics, instruction)
    }

    /// The grants that `instruction` needs under the version `semantics`, for any author.
    ///
    /// # Errors
    /// `invalid` or `not-found` if a native program rejects the method or arguments.
    pub fn needs_of(
        &self,
        semantics: u32,
        instruction: &v1::Instruction,
    ) -> Result<Vec<RequiredGrant>> {
        match self.natives.find(semantics, instruction) {
            Some(native) => native.needs(semantics, &instruction.method, &instruction.args),
            None => programs::call_need(&instruction.program_id, &instruction.method),
        }
    }
}

fn is_session_open(instruction: &v1::Instruction) -> bool {
    instruction.program_id == althing_protocol::SYS && instruction.method == "session_open"
}

fn signed_out(device: &althing_protocol::PublicKey) -> Error {
    Error::denied(format!("device {device}: has been signed out; sign in again with a code"))
}

fn stranger(author: &althing_protocol::PublicKey) -> Error {
    Error::denied(format!(
        "key {author} holds no grant in this realm; who may grant runs, for example: althing grant \
         key:{author} sys/put --prefix /inbox"
    ))
    .because(Cause::MissingGrant)
}

impl fmt::Debug for Machine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Machine of realm {}, up to semantics {}", self.realm, self.semantics_max)
    }
}
