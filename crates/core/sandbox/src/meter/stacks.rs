//! Divides the stack budget between the component instances that have a counter of their own.

use crate::limits;
use wasmparser::{BinaryReaderError, ComponentInstance, Encoding, Parser, Payload};

/// Minimum stack budget per instance, chosen to leave half of the total for the largest.
const SHARE_MIN: u64 = limits::STACK_BUDGET as u64 / (2 * limits::COMPONENT_INSTANCES_MAX as u64);

/// Component instances that have their own core modules, and their total code size.
#[derive(Clone, Copy, Default)]
struct Code {
    instances: u64,
    bytes: u64,
}

impl Code {
    fn and(self, more: Self) -> Self {
        Self {
            instances: self.instances.saturating_add(more.instances),
            bytes: self.bytes.saturating_add(more.bytes),
        }
    }
}

/// Parser state for one level of component nesting.
struct Frame {
    /// The component's index, in the order in which components begin.
    at: usize,
    /// The totals for one instance of each component that this one defines.
    components: Vec<Code>,
    /// Totals for the component's own modules.
    own: Code,
    /// Totals for the components it instantiates.
    made: Code,
}

/// The code sizes of a component and of its nested components.
#[derive(Default)]
pub(super) struct Stacks {
    /// Bytes of code in the modules of each component, in the order in which they begin.
    code: Vec<u64>,
    total: Code,
}

impl Stacks {
    pub(super) fn of(component: &[u8]) -> Result<Self, BinaryReaderError> {
        let mut stacks = Self::default();
        let mut frames: Vec<Frame> = Vec::new();
        let mut is_module = false;
        for payload in Parser::new(0).parse_all(component) {
            let payload = payload?;
            match (payload, frames.last_mut()) {
                (Payload::Version { encoding: Encoding::Component, .. }, _) => {
                    let own = Code::default();
                    let made = Code::default();
                    frames.push(Frame { at: stacks.code.len(), components: vec![], own, made });
                    stacks.code.push(0);
                }
                (Payload::Version { encoding: Encoding::Module, .. }, Some(frame)) => {
                    is_module = true;
                    frame.own.instances = 1;
                }
                (Payload::CodeSectionStart { size, .. }, Some(frame)) => {
                    frame.own.bytes += u64::from(size);
                }
                (Payload::ComponentInstanceSection(instances), Some(frame)) => {
                    for instance in instances {
                        if let ComponentInstance::Instantiate { component_index, .. } = instance? {
                            let inner = frame.components.get(component_index as usize);
                            frame.made = frame.made.and(inner.copied().unwrap_or_default());
                        }
                    }
                }
                (Payload::End(_), _) if std::mem::take(&mut is_module) => {}
                (Payload::End(_), _) => {
                    let Some(frame) = frames.pop() else { continue };
                    stacks.code[frame.at] = frame.own.bytes;
                    let all = frame.own.and(frame.made);
                    match frames.last_mut() {
                        Some(outer) => outer.components.push(all),
                        None => stacks.total = all,
                    }
                }
                _ => {}
            }
        }
        Ok(stacks)
    }

    /// The budget of one instance of component `at`. The share grows with the code size, because a runtime recurses and
    /// a stub does not. The shares of all instances add up to at most `STACK_BUDGET`.
    pub(super) fn budget(&self, at: usize) -> u32 {
        let bytes = self.code.get(at).copied().unwrap_or(0);
        let whole = u64::from(limits::STACK_BUDGET);
        let rest = whole.saturating_sub(SHARE_MIN.saturating_mul(self.total.instances));
        let share = u128::from(rest) * u128::from(bytes) / u128::from(self.total.bytes.max(1));
        let budget = SHARE_MIN + u64::try_from(share).unwrap_or(0).min(rest);
        u32::try_from(budget).unwrap_or(limits::STACK_BUDGET)
    }
}
