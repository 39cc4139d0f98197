//! Tracks QoS 1 messages that the broker may redeliver.
//!
//! ```text
//!   arrives ──> Waiting ── in the log ──> Recorded ── the broker has the acknowledgement ──> forgotten
//! ```
//!
//! If the lease holder dies between the last two steps, the broker redelivers the message with the same packet id and
//! the duplicate flag. Receipts are stored with the readings, so the next holder acknowledges it without recording it
//! again.

use althing_protocol::Hash;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Identifies one delivery of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Receipt {
    pub(crate) packet: u16,
    /// Hash of the topic and payload, needed because brokers reuse packet ids.
    digest: u32,
}

impl Receipt {
    pub(crate) fn new(packet: u16, topic: &[u8], payload: &[u8]) -> Self {
        let [a, b, c, d, ..] = Hash::of(&[topic, &[0], payload].concat()).0;
        Self { packet, digest: u32::from_le_bytes([a, b, c, d]) }
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Stage {
    Waiting,
    Recorded,
    /// The message is expendable, so it is acknowledged immediately and omitted from the ledger.
    Waived,
}

struct Delivery {
    receipt: Receipt,
    stage: Stage,
    /// Arrival sequence number, if the acknowledgement is still pending on this connection.
    owed: Option<u64>,
}

/// Deliveries keyed by packet id, which bounds them to 65,535.
#[derive(Default)]
pub(crate) struct Receipts {
    deliveries: BTreeMap<u16, Delivery>,
    arrivals: u64,
}

impl Receipts {
    /// Restores the receipts from the previous lease holder.
    pub(crate) fn inherited(receipts: &[Receipt]) -> Self {
        let delivery = |&receipt: &Receipt| {
            (receipt.packet, Delivery { receipt, stage: Stage::Recorded, owed: None })
        };
        Self { deliveries: receipts.iter().map(delivery).collect(), arrivals: 0 }
    }

    /// Clears pending acknowledgements, which are only valid on the connection that delivered the message.
    pub(crate) fn reconnect(&mut self) {
        self.deliveries.values_mut().for_each(|delivery| delivery.owed = None);
    }

    /// Registers a delivery, and returns whether the message is new.
    pub(crate) fn arrive(&mut self, receipt: Receipt, is_duplicate: bool) -> bool {
        self.arrivals += 1;
        let owed = Some(self.arrivals);
        if let Some(known) = self.deliveries.get_mut(&receipt.packet)
            && known.receipt == receipt
            && is_duplicate
        {
            known.owed = owed;
            return false;
        }
        self.deliveries.insert(receipt.packet, Delivery { receipt, stage: Stage::Waiting, owed });
        true
    }

    pub(crate) fn waive(&mut self, receipt: Receipt) {
        self.advance(receipt, Stage::Waived);
    }

    pub(crate) fn mark_recorded(&mut self, receipt: Receipt) {
        self.advance(receipt, Stage::Recorded);
    }

    fn advance(&mut self, receipt: Receipt, stage: Stage) {
        if let Some(delivery) = self.deliveries.get_mut(&receipt.packet)
            && delivery.receipt == receipt
        {
            delivery.stage = stage;
        }
    }

    /// Returns the receipts for committed messages.
    pub(crate) fn recorded(&self) -> Vec<Receipt> {
        let recorded = self.deliveries.values().filter(|it| it.stage == Stage::Recorded);
        recorded.map(|delivery| delivery.receipt).collect()
    }

    /// Takes the packets that are ready to acknowledge, in arrival order.
    pub(crate) fn take_due(&mut self) -> Vec<u16> {
        let mut due = BTreeMap::new();
        for (packet, delivery) in &mut self.deliveries {
            if delivery.stage != Stage::Waiting {
                due.extend(delivery.owed.take().map(|place| (place, *packet)));
            }
        }
        due.into_values().collect()
    }

    /// Removes only the finished deliveries among `packets`, since the broker may already have reused an id.
    pub(crate) fn forget(&mut self, packets: &[u16]) {
        for packet in packets {
            if self.deliveries.get(packet).is_some_and(Delivery::is_finished) {
                self.deliveries.remove(packet);
            }
        }
    }

    /// Removes deliveries from earlier connections that were not redelivered, and so must have been acknowledged.
    pub(crate) fn forget_unclaimed(&mut self) {
        self.deliveries.retain(|_, delivery| !delivery.is_finished());
    }
}

impl Delivery {
    fn is_finished(&self) -> bool {
        self.stage != Stage::Waiting && self.owed.is_none()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn press(packet: u16) -> Receipt {
        Receipt::new(packet, b"bell", b"single")
    }

    #[test]
    fn a_message_is_acknowledged_only_after_it_is_recorded() {
        let mut receipts = Receipts::default();
        assert!(receipts.arrive(press(65_535), false) && receipts.arrive(press(1), false));
        assert!(receipts.take_due().is_empty());
        receipts.mark_recorded(press(1));
        receipts.mark_recorded(press(65_535));
        assert_eq!(receipts.take_due(), [65_535, 1]);
        assert!(receipts.take_due().is_empty());
        receipts.forget(&[65_535]);
        assert_eq!(receipts.recorded(), [press(1)]);
    }

    #[test]
    fn next_lease_holder_acknowledges_duplicates_and_records_new_messages() {
        let mut receipts = Receipts::inherited(&[press(1), press(2), press(3), press(4)]);
        assert!(!receipts.arrive(press(1), true));
        assert!(receipts.arrive(press(2), false), "the broker uses the id for another press");
        assert!(receipts.arrive(Receipt::new(3, b"bell", b"double"), true));
        receipts.forget_unclaimed();
        assert_eq!(receipts.recorded(), [press(1)]);
        assert_eq!(receipts.take_due(), [1]);
    }

    #[test]
    fn message_pending_across_a_reconnect_is_recorded_once() {
        let mut receipts = Receipts::default();
        receipts.arrive(press(1), false);
        receipts.reconnect();
        receipts.mark_recorded(press(1));
        assert!(receipts.take_due().is_empty(), "the new connection has not brought it yet");
        assert!(!receipts.arrive(press(1), true));
        assert_eq!(receipts.take_due(), [1]);
    }
}
