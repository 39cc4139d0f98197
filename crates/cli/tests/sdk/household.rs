//! Tests schedules, readings, notices and devices against the mock.

use althing_sdk::extension::{ops::SwitchState, testing::MockHost, *};
use serde_json::json;

struct Household;

impl Extension for Household {
    fn init(_: &Client) -> Result<Self> {
        Ok(Self)
    }

    fn on_schedule(&mut self, client: &Client, firing: Firing) -> Result<Progress> {
        client.notify("phone", &firing.name, Some(&firing.id))?;
        Ok(Progress::Done)
    }

    fn on_reading(&mut self, client: &Client, reading: Reading) -> Result<Progress> {
        client.demand("heater/power", reading.value.map(|_| SwitchState::On))?;
        Ok(Progress::Done)
    }

    fn on_event(&mut self, client: &Client, event: Event) -> Result<Progress> {
        if let Event::Published(Published { topic, .. }) | Event::Other { topic, .. } = event {
            client.publish_mqtt("display", &topic)?;
        }
        Ok(Progress::Done)
    }
}

#[test]
fn each_kind_of_event_reaches_only_its_own_handler() {
    let host = MockHost::new();
    let mut household = host.start::<Household>().unwrap();
    host.measure(&Reading::new("a/b/c", Some(18.0), 1));
    host.measure(&Reading::new("a/b/c", None, 2));
    host.emit_from_contract("prices", "priced", json!(150));
    host.settle(&mut household).unwrap();
    let states: Vec<_> = host.demands().iter().map(|demand| demand.state).collect();
    assert_eq!(states, [Some(SwitchState::On), None]);
    let payloads: Vec<_> = host.mqtt_messages().into_iter().map(|sent| sent.payload).collect();
    assert_eq!(payloads, ["program:prices/priced"]);
}

#[test]
fn denied_notice_is_not_recorded_and_its_firing_is_delivered_again() {
    let host = MockHost::new();
    let mut household = host.start::<Household>().unwrap();
    host.fire(&Firing::new("daily", 7));
    host.deny("action:alarm.*");
    assert_eq!(host.settle(&mut household).unwrap_err().kind(), Kind::Denied);
    host.allow("action:alarm.*");
    host.settle(&mut household).unwrap();
    let keys: Vec<_> = host.notices().into_iter().map(|notice| notice.idempotency_key).collect();
    assert_eq!(keys, [Some("daily-7".into())]);
}
