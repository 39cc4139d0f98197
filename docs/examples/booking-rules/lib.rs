//! Bookings of a workshop's machines. Times are minutes since 1970, UTC.

use althing_sdk::{
    Contract, Error, Reply, Result, contract, ensure, events,
    later::{self, Due, Job},
    methods, people, reply,
    serde_json::{Value, json},
    tables::{Declaration, Range, Table},
};
use serde::{Deserialize, Serialize};

const EUROS_PER_MINUTE: f64 = 0.25;
const REMINDER_MINUTES: u32 = 10;
const MINUTE_US: u64 = 60_000_000;

#[derive(Serialize, Deserialize)]
struct Booking {
    id: u32,
    member: String,
    machine: String,
    start: u32,
    end: u32,
    euros: f64,
    paid: bool,
}

const BOOKINGS: Table<Booking> = Table::new("bookings", &["id"])
    .columns(&[
        ("id", "integer"),
        ("member", "text"),
        ("machine", "text"),
        ("start", "integer"),
        ("end", "integer"),
        ("euros", "number"),
        ("paid", "boolean"),
    ])
    .indexes(&[("by_member", &["member", "start"]), ("by_start", &["start"])])
    .unique(&[("by_machine", &["machine", "start"])]);

methods! {
    enum Call {
        /// Books a machine, and charges for it.
        Book { machine: String, start: u32, end: u32 },
        /// Frees a paid booking. Its member and admins may.
        Cancel { id: u32 },
    }
}

methods! {
    enum Query {
        /// The caller's bookings, a page at a time.
        Mine { after: Option<String> },
    }
}

#[derive(Serialize, Deserialize)]
enum Scheduled {
    Settle(u32),
    Remind(u32),
}

struct Rules;

impl Contract for Rules {
    type Call = Call;
    type Query = Query;
    const TABLES: &'static [Declaration] = &[BOOKINGS.declaration()];

    fn apply(call: Call) -> Result<Reply> {
        match call {
            Call::Book { machine, start, end } => reply(book(&machine, start, end)?),
            Call::Cancel { id } => reply(cancel(id)?),
        }
    }

    fn scheduled(due: Due) -> Result<()> {
        match due.call()? {
            Scheduled::Settle(id) => settle(id, due.result().is_ok_and(|it| it["paid"] == true)),
            Scheduled::Remind(id) => events::emit_json("reminder", &BOOKINGS.get(id)?),
        }
    }

    fn query(Query::Mine { after }: Query) -> Result<Reply> {
        reply(BOOKINGS.page(&Range::index("by_member").equal(caller()?).after(after).limit(50))?)
    }
}

contract!(Rules);

fn book(machine: &str, start: u32, end: u32) -> Result<u32> {
    ensure!(start < end, "end: must be after the start");
    let before = Range::index("by_machine").equal(machine).below(end).reverse().limit(1);
    if let Some(last) = BOOKINGS.page(&before)?.rows.pop().filter(|last| last.end > start) {
        let error = Error::new(format!("{machine}: is taken"));
        return Err(error.with_code("taken", json!({"until": last.end})));
    }
    let (member, euros) = (caller()?, f64::from(end - start) * EUROS_PER_MINUTE);
    let Booking { id, .. } = BOOKINGS.insert(&json!({
        "member": member, "machine": machine, "start": start, "end": end, "euros": euros, "paid": false,
    }))?;
    let charge = Job::new("charge", json!({"member": member, "euros": euros}));
    later::job(&format!("charge/{id}"), &charge, &Scheduled::Settle(id))?;
    Ok(id)
}

fn settle(id: u32, is_paid: bool) -> Result<()> {
    if !is_paid {
        return BOOKINGS.delete(id).map(drop);
    }
    let Booking { start, .. } = BOOKINGS.update(id, &json!({"paid": true}))?;
    let at_us = u64::from(start.saturating_sub(REMINDER_MINUTES)) * MINUTE_US;
    later::call(&format!("remind/{id}"), at_us, &Scheduled::Remind(id))
}

fn cancel(id: u32) -> Result<()> {
    let refusal = |code, reason| Error::new(format!("booking {id}: {reason}")).with_code(code, ());
    let booking = BOOKINGS.get(id)?.ok_or_else(|| refusal("missing", "does not exist"))?;
    if booking.member != caller()? && !people::has_role("admin") {
        return Err(refusal("forbidden", "is somebody else's"));
    }
    if !booking.paid {
        return Err(refusal("unpaid", "is being charged; try again soon"));
    }
    BOOKINGS.delete(id)?;
    later::cancel(&format!("remind/{id}")).map(drop)
}

fn caller() -> Result<String> {
    let refusal = || Error::new("only people book").with_code("forbidden", Value::Null);
    Ok(people::caller().ok_or_else(refusal)?.id)
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_sdk::testing::Realm;
    use std::time::Duration;

    const TWO_DAYS: Duration = Duration::from_hours(48);

    /// A realm in which Ada has booked the laser for an hour, tomorrow.
    fn booked() -> (Realm, String) {
        let mut realm = Realm::new();
        let start = realm.context.timestamp_us / MINUTE_US + 24 * 60;
        let slot = json!({"machine": "laser", "start": start, "end": start + 60}).to_string();
        realm.sign_in("ada", "Ada", &[]);
        realm.apply::<Rules>("book", &slot).unwrap();
        (realm, slot)
    }

    #[test]
    fn a_declined_card_frees_the_slot() {
        let (mut realm, slot) = booked();
        realm.apply::<Rules>("book", &slot).unwrap_err();
        assert_eq!(realm.refusal.take().unwrap().0, "taken");
        let charge = json!({"member": "ada", "euros": 15.0});
        assert_eq!(realm.jobs()["charge/1"].arguments, Some(charge));
        realm.end_job::<Rules>("charge/1", Ok(json!({"paid": false}))).unwrap();
        assert_eq!(realm.apply::<Rules>("book", &slot).unwrap(), 2);
    }

    #[test]
    fn a_paid_booking_has_one_reminder() {
        let (mut realm, _) = booked();
        realm.end_job::<Rules>("charge/1", Ok(json!({"paid": true}))).unwrap();
        assert_eq!(realm.events.len(), 0);
        realm.advance::<Rules>(TWO_DAYS).unwrap();
        assert_eq!(realm.events.len(), 1);
    }

    #[test]
    fn an_admin_cancels_a_booking_with_its_reminder() {
        let (mut realm, _) = booked();
        realm.end_job::<Rules>("charge/1", Ok(json!({"paid": true}))).unwrap();
        realm.sign_in("bob", "Bob", &[]);
        let error = realm.apply::<Rules>("cancel", r#"{"id": 1}"#).unwrap_err();
        assert!(error.contains("somebody else's"), "{error}");
        realm.sign_in("eve", "Eve", &["admin"]);
        realm.apply::<Rules>("cancel", r#"{"id": 1}"#).unwrap();
        realm.advance::<Rules>(TWO_DAYS).unwrap();
        assert!(realm.rows("bookings").is_empty() && realm.events.is_empty());
    }
}
