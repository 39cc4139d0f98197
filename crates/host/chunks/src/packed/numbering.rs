//! Reference-counted interner that maps commonly shared values to small integers.

use crate::packed_fields;
use std::{borrow::Borrow, collections::HashMap, hash::Hash, sync::Arc};

/// Handle to an interned value, valid from [`Numbering::take`] until [`Numbering::release`].
#[derive(Clone, Copy)]
pub struct Number {
    slot: u32,
}

packed_fields!(Number { slot });

struct Slot<T: ?Sized> {
    value: Arc<T>,
    users: u64,
}

/// Gives each distinct value a small number, for as long as it is in use.
pub struct Numbering<T: ?Sized> {
    numbers: HashMap<Arc<T>, Number>,
    slots: Vec<Option<Slot<T>>>,
    free: Vec<Number>,
}

impl<T: ?Sized> Default for Numbering<T> {
    fn default() -> Self {
        Self { numbers: HashMap::new(), slots: Vec::new(), free: Vec::new() }
    }
}

impl<T: ?Sized + Hash + Eq> Numbering<T> {
    /// Interns `value` and increments its reference count.
    pub fn take(&mut self, value: impl Borrow<T> + Into<Arc<T>>) -> Number {
        if let Some(&number) = self.numbers.get(value.borrow())
            && let Some(slot) = &mut self.slots[number.slot as usize]
        {
            slot.users += 1;
            return number;
        }
        let number = self.free.pop().unwrap_or_else(|| {
            self.slots.push(None);
            Number { slot: self.slots.len() as u32 - 1 }
        });
        let value = value.into();
        self.numbers.insert(Arc::clone(&value), number);
        self.slots[number.slot as usize] = Some(Slot { value, users: 1 });
        number
    }

    /// Decrements the reference count, and drops the value at zero.
    pub fn release(&mut self, number: Number) {
        let unused = self.slots[number.slot as usize].take_if(|slot| {
            slot.users -= 1;
            slot.users == 0
        });
        if let Some(slot) = unused {
            self.numbers.remove(&slot.value);
            self.free.push(number);
        }
    }

    /// The value that has this number.
    pub fn get(&self, number: Number) -> Option<&Arc<T>> {
        Some(&self.slots[number.slot as usize].as_ref()?.value)
    }

    /// The number of values in use.
    pub fn len(&self) -> usize {
        self.numbers.len()
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}
