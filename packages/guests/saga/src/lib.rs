//! An all-or-nothing booking across three actors.
//!
//! One actor is the agency and the others are inventories, such as rooms and seats. The agency reserves from the first,
//! then from the second. If the second is sold out, the agency releases the first reservation. Transactions cannot span
//! actors, so it compensates instead.
//!
//! ```json
//! to hotel:   {"stock": {"items": 5}}
//! to airline: {"stock": {"items": 5}}
//! to agency:  {"organise": {"agency": "agency", "first": "hotel", "second": "airline"}}
//! to agency:  {"book": {"order": "o1"}}
//! ```
//!
//! No item is ever lost: an inventory's state contract requires free and reserved items to add up to the initial stock.
//! Every message is idempotent.
//!
//! ```text
//!   agency ── reserve ──> first ── reserved ──> agency ── reserve ──> second ── reserved ──> booked
//!                           └──── refused ────> failed                  │
//!   failed <── released ── first <── release ── agency <──── refused ───┘
//! ```

use althing_sdk::{Actor, Result, actor, bail, data, ensure};
use std::collections::BTreeMap;

data! {
    /// A message to any of the three actors.
    pub enum Message {
        /// Makes the actor an inventory with this many items.
        Stock {
            #[schemars(range(min = 0, max = 1_000_000))]
            items: u32,
        },
        /// Makes the actor an agency. It needs all three ids, because an actor does not know its own.
        Organise { agency: String, first: String, second: String },
        /// To an agency: book one item from each inventory.
        Book {
            #[schemars(length(min = 1, max = 64))]
            order: String,
        },
        /// To an inventory: reserve an item for `order` and reply to `agency`.
        Reserve { order: String, agency: String, leg: Leg },
        /// To an inventory: release the item held for `order`.
        Release { order: String, agency: String, leg: Leg },
        /// To an agency: the item was reserved.
        Reserved { order: String, leg: Leg },
        /// To an agency: the inventory is sold out.
        Refused { order: String, leg: Leg },
        /// To an agency: the reservation was released.
        Released { order: String, leg: Leg },
    }

    /// Identifies an inventory. Replies echo it, because messages do not carry their sender.
    #[derive(Copy, Eq)]
    pub enum Leg {
        First,
        Second,
    }

    /// The actor's role.
    pub enum State {
        /// No role yet.
        Idle,
        Inventory(Inventory),
        Agency(Agency),
    }

    /// A stock of items.
    pub struct Inventory {
        pub items: u32,
        pub free: u32,
        /// Orders that hold an item.
        #[schemars(extend("maxItems" = 10_000))]
        pub held: Vec<String>,
    }

    /// Orders and their status.
    pub struct Agency {
        pub id: String,
        pub first: String,
        pub second: String,
        #[schemars(extend("maxProperties" = 10_000))]
        pub orders: BTreeMap<String, Order>,
    }

    /// The status of an order.
    #[derive(Copy, Eq)]
    pub enum Order {
        /// Waiting for the first inventory.
        Begun,
        /// The first inventory holds an item; waiting for the second.
        Half,
        /// Both inventories hold an item. Final.
        Booked,
        /// The second inventory is sold out; waiting for the first to release its item.
        Undoing,
        /// No item is held. Final.
        Failed,
    }
}

/// The actor.
pub struct Saga;

impl Actor for Saga {
    type Message = Message;
    type State = State;

    fn init() -> State {
        State::Idle
    }

    fn handle(message: Message, state: State) -> Result<State> {
        Ok(match (state, message) {
            (State::Idle, Message::Stock { items }) => {
                State::Inventory(Inventory { items, free: items, held: Vec::new() })
            }
            (State::Idle, Message::Organise { agency, first, second }) => {
                State::Agency(Agency { id: agency, first, second, orders: BTreeMap::new() })
            }
            (State::Inventory(inventory), message) => State::Inventory(inventory.handle(message)?),
            (State::Agency(agency), message) => State::Agency(agency.handle(message)?),
            (State::Idle, _) => bail!("it is neither an inventory nor an agency yet"),
        })
    }

    fn message_contract(message: &Message, state: &State) -> Result<()> {
        use Message::{Book, Organise, Refused, Release, Released, Reserve, Reserved, Stock};
        let (fits, role) = match state {
            State::Idle => (matches!(message, Stock { .. } | Organise { .. }), "nothing yet"),
            State::Inventory(_) => {
                (matches!(message, Reserve { .. } | Release { .. }), "an inventory")
            }
            State::Agency(_) => (
                matches!(message, Book { .. } | Reserved { .. } | Refused { .. } | Released { .. }),
                "an agency",
            ),
        };
        ensure!(fits, "it is {role}, which takes no such message");
        Ok(())
    }

    fn state_contract(state: &State) -> Result<()> {
        let State::Inventory(Inventory { items, free, held }) = state else { return Ok(()) };
        ensure!(
            u64::from(*free) + held.len() as u64 == u64::from(*items),
            "of {items} items {free} are free and {} held: one is lost, or there is one too many",
            held.len()
        );
        Ok(())
    }
}

actor!(Saga);

impl Inventory {
    fn handle(mut self, message: Message) -> Result<Self> {
        match message {
            Message::Reserve { order, agency, leg } => {
                let is_held = self.held.contains(&order);
                if !is_held && self.free == 0 {
                    actor::send(&agency, &Message::Refused { order, leg })?;
                    return Ok(self);
                }
                if !is_held {
                    self.free -= 1;
                    self.held.push(order.clone());
                }
                actor::send(&agency, &Message::Reserved { order, leg })?;
            }
            Message::Release { order, agency, leg } => {
                if let Some(at) = self.held.iter().position(|held| *held == order) {
                    self.held.remove(at);
                    self.free += 1;
                }
                actor::send(&agency, &Message::Released { order, leg })?;
            }
            _ => bail!("an inventory takes no such message"),
        }
        Ok(self)
    }
}

impl Agency {
    fn handle(mut self, message: Message) -> Result<Self> {
        let order = match &message {
            Message::Book { order }
            | Message::Reserved { order, .. }
            | Message::Refused { order, .. }
            | Message::Released { order, .. } => order.clone(),
            _ => bail!("an agency takes no such message"),
        };
        let next = match (self.orders.get(&order), message) {
            (None, Message::Book { .. }) => self.reserve(&order, Leg::First)?,
            (Some(Order::Begun), Message::Reserved { leg: Leg::First, .. }) => {
                self.reserve(&order, Leg::Second)?
            }
            (Some(Order::Half), Message::Reserved { leg: Leg::Second, .. }) => Order::Booked,
            (Some(Order::Begun), Message::Refused { leg: Leg::First, .. }) => Order::Failed,
            (Some(Order::Half), Message::Refused { leg: Leg::Second, .. }) => {
                self.release(&order, Leg::First)?;
                Order::Undoing
            }
            // A repeated request reserved an item for an order that has already failed.
            (Some(Order::Failed), Message::Reserved { leg, .. }) => {
                self.release(&order, leg)?;
                Order::Failed
            }
            (Some(Order::Undoing), Message::Released { leg: Leg::First, .. }) => Order::Failed,
            // A duplicate of a message that was already handled.
            _ => return Ok(self),
        };
        self.orders.insert(order, next);
        Ok(self)
    }

    fn reserve(&self, order: &str, leg: Leg) -> Result<Order> {
        let (inventory, next) = match leg {
            Leg::First => (&self.first, Order::Begun),
            Leg::Second => (&self.second, Order::Half),
        };
        let (order, agency) = (order.to_owned(), self.id.clone());
        actor::send(inventory, &Message::Reserve { order, agency, leg })?;
        Ok(next)
    }

    fn release(&self, order: &str, leg: Leg) -> Result<()> {
        let inventory = match leg {
            Leg::First => &self.first,
            Leg::Second => &self.second,
        };
        let (order, agency) = (order.to_owned(), self.id.clone());
        actor::send(inventory, &Message::Release { order, agency, leg })
    }
}
