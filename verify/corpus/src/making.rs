//! Converts a scenario to a log.

use crate::{
    Corpus,
    capsules::Known,
    jobs::{Fences, variant},
    log::{Log, LogBuilder, Step, key},
    scenario::{
        Bytes, Comparison, Condition, Device, Flaw, Grant, Instruction, Member, Op, Package, Rules,
        Scenario, Swap, Text, Topic,
    },
};
use althing_protocol::{
    Hash, ImageClaim, JoinToken, SYS, actor,
    idempotency::{IdempotencyKey, Once},
    people, sys, tables, v1,
};
use anyhow::{Context, Result, bail};
use data_encoding::HEXLOWER_PERMISSIVE;
use std::collections::BTreeMap;

/// Builds the log that `scenario` describes.
pub(crate) fn log(scenario: &Scenario, corpus: &Corpus, number: u32, name: &str) -> Result<Log> {
    let log = LogBuilder::new(name, scenario.genesis.unwrap_or(number));
    let mut making = ScenarioCompiler { log, ..ScenarioCompiler::default() };
    for (name, guest) in &scenario.guests {
        let (hash, component) = guest.load(corpus).with_context(|| format!("guest {name}"))?;
        making.log.image(hash, component);
        making.images.insert(name.clone(), hash);
    }
    for (at, step) in (1..).zip(&scenario.steps) {
        making.step(step).with_context(|| format!("step {at} of {name}"))?;
    }
    Ok(Log { chunks: making.capsules.chunks, ..making.log.finish() })
}

/// A log under construction.
#[derive(Default)]
struct ScenarioCompiler {
    log: LogBuilder,
    images: BTreeMap<String, Hash>,
    named: BTreeMap<String, v1::Envelope>,
    fences: Fences,
    capsules: Known,
}

impl ScenarioCompiler {
    fn step(&mut self, step: &Text) -> Result<()> {
        for _ in 0..step.times {
            if let Some(at_us) = step.at_us {
                self.log.set_time(at_us);
            }
            match step {
                Text { tick: true, .. } => self.log.tick(),
                Text { query: Some(query), .. } => self.log.push(Step::Query {
                    caller: key(&step.author).public(),
                    program: query.program.clone(),
                    method: query.method.clone(),
                    args: query.args.get()?,
                }),
                Text { read: Some(actor), .. } => self.log.push(Step::Actor(actor.clone())),
                Text { decide: Some(decide), .. } => {
                    let program = decide.program.clone();
                    let facts = decide.facts();
                    self.log.push(Step::Decide { program, facts });
                }
                Text { replay: Some(name), .. } => {
                    let named = self.named.get(name);
                    let envelope = named.with_context(|| format!("no step is named {name}"))?;
                    self.submit(envelope.clone(), step);
                }
                _ => self.sign(step)?,
            }
        }
        Ok(())
    }

    fn sign(&mut self, step: &Text) -> Result<()> {
        let mut instructions = Vec::new();
        for instruction in &step.run {
            self.instructions(instruction, &step.author, &mut instructions)?;
        }
        if instructions.is_empty() {
            bail!("wants one of run, replay, query, read, decide and tick");
        }
        if let Some(key) = &step.key {
            let parse = |key: &String| IdempotencyKey::parse(key.as_bytes());
            let released = step.release.iter().map(parse).collect::<Result<_, _>>()?;
            Once::new(parse(key)?, released).mark(&mut instructions);
        }
        let author = step.author.as_str();
        let session = step.session.as_str();
        let mut envelope = self.log.envelope(author, session, step.sequence, instructions);
        match step.flaw {
            None => {}
            Some(Flaw::Signature) => envelope.signature = vec![1; 64],
            Some(Flaw::Body) => drop(envelope.body.pop()),
            // The realm is the first field of the body: a tag, a length, and 32 bytes.
            Some(Flaw::Realm) => envelope.body[2] ^= 1,
        }
        if let Some(name) = &step.name {
            self.named.insert(name.clone(), envelope.clone());
            self.fences.insert(name.clone(), self.log.index() + 1);
        }
        self.submit(envelope, step);
        Ok(())
    }

    fn submit(&mut self, envelope: v1::Envelope, step: &Text) {
        let envelope = Some(envelope);
        let prepared = self.capsules.end_entry();
        self.log.submit_signed(v1::Signed { envelope, semantics: step.field, prepared });
    }

    /// Expands `instruction` into one instruction, or two for a deployment.
    fn instructions(
        &mut self,
        instruction: &Instruction,
        author: &str,
        into: &mut Vec<v1::Instruction>,
    ) -> Result<()> {
        use Instruction as I;
        let made = match instruction {
            I::Call { program, method, args } => v1::Instruction::new(program, method, args.get()?),
            I::Put { key, value } => sys::put(key.get()?, value.get()?),
            I::Delete { key } => sys::delete(key.get()?),
            I::Swap(swap) => swap.get()?,
            I::Txn { conditions, success, failure } => sys::txn(&v1::Txn {
                conditions: conditions.iter().map(Condition::get).collect::<Result<_>>()?,
                success: success.iter().map(Op::get).collect::<Result<_>>()?,
                failure: failure.iter().map(Op::get).collect::<Result<_>>()?,
            }),
            I::Open { label } => sys::session_open(label),
            I::Close { session } => sys::session_close(self.log.session(author, session)),
            I::Grant(grant) => grant.get()?,
            I::Revoke { id } => sys::revoke(*id),
            I::RoleAdd { role, member } => sys::role_add(&role_member(role, member)),
            I::RoleRemove { role, member } => sys::role_remove(&role_member(role, member)),
            I::AddDevice(device) => device.get(),
            I::SignOut { device } => people::sign_out(&key(device).public()),
            I::Stage(package) => self.stage(package)?,
            I::Activate { program, guest } => self.activate(program, guest)?,
            I::Deploy(package) => {
                into.push(self.stage(package)?);
                self.activate(&package.program, &package.guest)?
            }
            I::Rollback { program, guest } => {
                let image = guest.as_ref().map(|guest| self.image(guest)).transpose()?;
                let image = image.map(|hash| hash.0.to_vec());
                sys::rollback(&v1::Rollback { program: program.clone(), image })
            }
            I::Disable { program } => sys::disable(program),
            I::Enable { program } => sys::enable(program),
            I::Remove { program } => sys::remove(program),
            I::Rules(rules) => rules.get(),
            I::Import { program, table, rows, existing } => {
                let line =
                    |(number, row): (u64, &String)| v1::TableLine { number, row: row.clone() };
                let existing = existing.as_deref().unwrap_or("refuse");
                tables::import(&v1::TableImport {
                    program: program.clone(),
                    table: table.clone(),
                    lines: (1..).zip(rows).map(line).collect(),
                    existing: variant(existing, v1::table_import::Existing::from_str_name)?,
                    last_id: 0,
                })
            }
            I::Invite { invite, role, expires_us } => sys::member_invite(&v1::MemberInvite {
                invite: key(invite).public().0.to_vec(),
                role: role.parse::<v1::MemberRole>()?.into(),
                expires_us: *expires_us,
            }),
            I::Uninvite { invite } => sys::member_uninvite(&key(invite).public()),
            I::Join { invite, node, address, labels } => {
                let realm = self.log.realm();
                let contacts = Vec::new();
                let token = JoinToken { realm, secret: key(invite), contacts };
                let join = token.join(&key(node).public(), address, with_names(labels));
                sys::member_join(&join)
            }
            I::Member(member) => member.get()?,
            I::Report { address, labels } => {
                let address = address.clone();
                let labels = with_names(labels);
                sys::member_report(&v1::MemberReport { address, labels })
            }
            I::Expel { id } => sys::member_remove(*id),
            I::Leave {} => sys::member_leave(),
            I::Semantics { to } => sys::semantics(*to, false),
            I::Jobs(method) => method.get(&self.fences)?,
            I::Leases(method) => method.get(&self.fences)?,
            I::Capsules(method) => self.capsules.instruction(method)?,
            of_actor => of_actor.of_actor()?,
        };
        into.push(made);
        Ok(())
    }

    fn stage(&self, package: &Package) -> Result<v1::Instruction> {
        let manifest = v1::Manifest {
            version: package.version.clone(),
            fuel_max: package.fuel,
            memory_bytes_max: package.memory,
            ..v1::Manifest::default()
        };
        let image = self.image(&package.guest)?;
        let program = package.program.as_str();
        let version = package.version.as_str();
        let claim = ImageClaim { program, image: &image, version };
        let signature = package.publisher.as_ref().map(|publisher| claim.sign(&key(publisher)));
        let program = program.to_owned();
        let manifest = Some(manifest);
        let image = image.0.to_vec();
        Ok(sys::stage(&v1::Stage { program, image, manifest, signature }))
    }

    fn activate(&self, program: &str, guest: &str) -> Result<v1::Instruction> {
        let program = program.to_owned();
        let image = self.image(guest)?.0.to_vec();
        Ok(sys::activate(&v1::Activate { program, image }))
    }

    fn image(&self, guest: &str) -> Result<Hash> {
        self.images.get(guest).copied().with_context(|| format!("no guest is named {guest}"))
    }
}

impl Instruction {
    /// Builds an instruction for the `actor` program.
    fn of_actor(&self) -> Result<v1::Instruction> {
        Ok(match self.clone() {
            Self::Spawn { actor, program } => actor::spawn(actor, program),
            Self::Send { actor, message } => actor::send(actor, message.get()?),
            Self::Request { actor, message } => actor::request(actor, message.get()?),
            Self::Retry { actor, letter } => actor::retry(actor, letter),
            Self::Stop { actor } => actor::stop(actor),
            Self::ActorRemove { actor } => actor::remove(actor),
            Self::ActorRollback { actor, to, state } => {
                let state = state.as_ref().map(Bytes::get).transpose()?;
                actor::rollback(&v1::ActorRollback { actor, to, state })
            }
            Self::SendAt { actor, timer, at_us, message } => {
                let message = message.get()?;
                actor::send_at(&v1::ActorSendAt { actor, timer, at_us, message })
            }
            Self::SendEvery { actor, timer, first_us, period_us, message } => {
                let message = message.get()?;
                let every = v1::ActorSendEvery { actor, timer, first_us, period_us, message };
                actor::send_every(&every)
            }
            Self::Cancel { actor, timer } => actor::cancel(actor, timer),
            Self::Subscribe(topic) => actor::subscribe(&topic.get()?),
            Self::Unsubscribe(topic) => actor::unsubscribe(&topic.get()?),
            other => bail!("{other:?} is none of the program actor"),
        })
    }
}

impl Topic {
    fn get(&self) -> Result<v1::ActorTopic> {
        let Self { actor, program, topic, prefix } = self.clone();
        Ok(v1::ActorTopic { actor, program, topic, prefix: prefix.get()? })
    }
}

impl Swap {
    fn get(&self) -> Result<v1::Instruction> {
        use v1::compare_and_swap::Expected;
        let value = self.value.as_ref().map(Bytes::get).transpose()?.map(Expected::Value);
        let expected = value.or(self.modify.map(Expected::Modify));
        Ok(sys::compare_and_swap(&v1::CompareAndSwap {
            key: self.key.get()?,
            expected: Some(expected.unwrap_or(Expected::Absent(true))),
            new_value: self.new.get()?,
        }))
    }
}

impl Grant {
    fn get(&self) -> Result<v1::Instruction> {
        let subject = match self.to.contains(':') || self.to == "any" {
            true => self.to.clone(),
            false => format!("key:{}", key(&self.to).public()),
        };
        Ok(sys::grant(&v1::Grant {
            subject,
            program: self.program.clone(),
            method: self.method.clone(),
            prefix: self.prefix.get()?,
            exclusive: self.exclusive,
            expires_us: self.expires_us,
        }))
    }
}

impl Device {
    fn get(&self) -> v1::Instruction {
        let limit = |prefix: &String| v1::Grant {
            program: SYS.into(),
            method: "put".into(),
            prefix: prefix.as_str().into(),
            ..v1::Grant::default()
        };
        people::add_device(&v1::DeviceAdd {
            limits: self.puts_at.iter().map(limit).collect(),
            code_ends_us: self.code_ends_us,
            ..v1::DeviceAdd::new(&key(&self.device), &key(&self.person).public(), &self.device)
        })
    }
}

impl Rules {
    fn get(&self) -> v1::Instruction {
        let bytes = |name: &String| key(name).public().0.to_vec();
        let keys = |names: &Vec<String>| v1::Publishers { keys: names.iter().map(bytes).collect() };
        sys::program_rules(&v1::ProgramRules {
            program: self.program.clone(),
            owner: self.owner.as_ref().map(bytes),
            role: self.role.clone(),
            publishers: self.publishers.as_ref().map(keys),
        })
    }
}

impl Member {
    fn get(&self) -> Result<v1::Instruction> {
        let role = self.role.as_ref().map(|role| role.parse::<v1::MemberRole>()).transpose()?;
        let given = self.given.as_ref().map(|given| v1::Labels { labels: with_names(given) });
        Ok(sys::member_set(&v1::MemberSet {
            id: self.id,
            role: role.map(Into::into),
            priority: self.priority,
            address: self.address.clone(),
            given,
        }))
    }
}

pub(crate) fn with_names(labels: &BTreeMap<String, String>) -> Vec<v1::Label> {
    let label =
        |(name, value): (&String, &String)| v1::Label { name: name.clone(), value: value.clone() };
    labels.iter().map(label).collect()
}

fn role_member(role: &str, member: &str) -> v1::RoleMember {
    v1::RoleMember { role: role.to_owned(), key: key(member).public().0.to_vec() }
}

impl Condition {
    fn get(&self) -> Result<v1::Condition> {
        use v1::condition::{Comparison as C, Target};
        let comparison = match self.is {
            Comparison::Equal => C::Equal,
            Comparison::NotEqual => C::NotEqual,
            Comparison::Less => C::Less,
            Comparison::Greater => C::Greater,
        };
        let target = match (&self.value, self.create, self.modify) {
            (Some(value), None, None) => Target::Value(value.get()?),
            (None, Some(create), None) => Target::Create(create),
            (None, None, Some(modify)) => Target::Modify(modify),
            _ => bail!("a condition wants one of value, create and modify"),
        };
        let key = self.key.get()?;
        let target = Some(target);
        Ok(v1::Condition { key, comparison: comparison.into(), target })
    }
}

impl Op {
    fn get(&self) -> Result<v1::Op> {
        use v1::op::Op as O;
        Ok(v1::Op {
            op: Some(match self {
                Self::Put { key, value } => {
                    O::Put(v1::Put { key: key.get()?, value: value.get()? })
                }
                Self::Delete { key } => O::Delete(v1::Delete { key: key.get()? }),
                Self::Get { key } => O::Get(v1::Get { key: key.get()? }),
            }),
        })
    }
}

impl Bytes {
    pub(crate) fn get(&self) -> Result<Vec<u8>> {
        Ok(match self {
            Self::Text(text) => with_keys(text)?.into_bytes(),
            Self::Hex { hex } => HEXLOWER_PERMISSIVE.decode(hex.as_bytes()).context(hex.clone())?,
            Self::Fill { fill, times } => fill.repeat(*times).into_bytes(),
        })
    }
}

fn with_keys(text: &str) -> Result<String> {
    let mut parts = text.split("${");
    let mut done = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (name, rest) = part.split_once('}').context("a ${ without its }")?;
        done += &key(name).public().to_string();
        done += rest;
    }
    Ok(done)
}
