//! Tests that commands run at most once, and that senders can see the result.

use super::*;

async fn send(node: &Arc<Spokes>, kind: &str, input: Value) -> u64 {
    call(node, &format!("action:command.{kind}.v1"), input).await["id"].as_u64().unwrap()
}

async fn show(node: &Arc<Spokes>, name: &str, device: &str, id: u64) -> Value {
    call(node, "query:command.show.v1", json!({"node": name, "device": device, "id": id})).await
}

async fn result(node: &Arc<Spokes>, name: &str, device: &str, id: u64) -> Value {
    let passes = |shown: Value| shown["state"] == "waiting" || shown["state"] == "taken";
    until("a result", async || !passes(show(node, name, device, id).await)).await;
    show(node, name, device, id).await
}

async fn pair() -> ((Machine, Arc<Spokes>), Machine, Line) {
    let hub = Machine::new(HUB).await;
    let spoke = Machine::new(SPOKE).await;
    hub.admit(SPOKE, "shed").await;
    let at_hub = hub.start(Role::Hub, "hall");
    let line = Line::to(&at_hub).await;
    ((hub, at_hub), spoke, line)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_runs_a_command_once_and_drops_late_ones() {
    let member = Machine::new(HUB).await;
    let node = member.start(Role::Voter, "hall");
    let id = send(&node, "led", json!({"node": "hall", "index": 3, "colour": "#FF8000"})).await;
    assert_eq!(result(&node, "hall", "led/3", id).await["state"], "done");
    let id = send(&node, "led", json!({"node": "hall", "index": 8})).await;
    assert_eq!(result(&node, "hall", "led/8", id).await["reason"], "the row has\u{fffd}8 LEDs");

    node.node.stop().await;
    let late = send(&node, "beep", json!({"node": "hall", "within_ms": 1})).await;
    let replaced = send(&node, "fan", json!({"node": "hall", "speed": 1})).await;
    let last = send(&node, "fan", json!({"node": "hall", "within_ms": 600_000})).await;
    let sent = Instant::now();
    until("the beep's time is over", async || sent.elapsed().as_millis() > 1).await;
    let node = member.start(Role::Voter, "hall");
    assert_eq!(result(&node, "hall", "fan", last).await["state"], "done");
    assert_eq!(result(&node, "hall", "buzzer", late).await["state"], "late");
    assert_eq!(result(&node, "hall", "fan", replaced).await["state"], "replaced");
    let led = Command::Led { index: 3, colour: Some([255, 128, 0]) };
    assert_eq!(*member.obeyed.lock(), [led, Command::Fan { speed: None }]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_spoke_runs_a_command_once_despite_lost_or_repeated_answers() {
    let ((_hub, at_hub), spoke, line) = pair().await;
    line.end.lock().loses = 1;
    let id = send(&at_hub, "beep", json!({"node": "shed", "within_ms": 600_000})).await;
    let at_spoke = spoke.start_spoke(&line);
    assert_eq!(result(&at_hub, "shed", "buzzer", id).await["state"], "done");
    line.end.lock().repeats = true;
    let link = until_state(&at_spoke, LinkState::Refused).await;
    assert!(link.reason.unwrap().contains("not the hub's answer"));
    assert_eq!(spoke.obeyed.lock().len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restarted_spoke_does_not_get_a_command_twice() {
    let ((hub, at_hub), spoke, line) = pair().await;
    send(&at_hub, "beep", json!({"node": "shed", "within_ms": 600_000})).await;
    let answer =
        receive(&at_hub, pushes::sealed(SPOKE, &hub, &pushes::empty("shed"))).await.unwrap();
    assert_eq!(letter::open::<letter::Answer>(&answer).unwrap().content.orders.len(), 1);
    until_state(&spoke.start_spoke(&line), LinkState::Delivered).await;
    assert!(spoke.obeyed.lock().is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn commands_span_multiple_responses_and_expired_ones_are_dropped() {
    let ((_hub, at_hub), spoke, line) = pair().await;
    let late = send(&at_hub, "beep", json!({"node": "shed", "within_ms": 1})).await;
    let mut id = 0;
    for index in 0..=letter::ORDERS_MAX {
        id = send(&at_hub, "led", json!({"node": "shed", "index": index, "within_ms": 600_000}))
            .await;
    }
    let _at_spoke = spoke.start_spoke(&line);
    assert_eq!(result(&at_hub, "shed", "led/16", id).await["state"], "failed");
    assert_eq!(result(&at_hub, "shed", "buzzer", late).await["state"], "late");
    assert_eq!(spoke.obeyed.lock().len(), 8);
}

#[tokio::test]
async fn grants_are_per_device_and_errors_identify_invalid_input() {
    let member = Machine::new(HUB).await;
    let node = member.start(Role::Voter, "hall");
    let subject = format!("key:{}", key(7).public());
    let grant = v1::Grant {
        subject,
        method: "put".into(),
        ..althing_readings::grant_at("/commands/hall/led")
    };
    member.submit(sys::grant(&grant)).await;
    // A beep stored at an LED's key is not a command.
    let beep =
        json!({"command": {"beep": {"frequency_hz": 440, "duration_ms": 9}}, "within_ms": 600_000});
    member.submit(sys::put("/commands/hall/led/0", beep.to_string())).await;
    let sent = call_as(7, &node, "action:command.led.v1", json!({"node": "hall", "index": 1}))
        .await
        .unwrap();
    result(&node, "hall", "led/1", sent["id"].as_u64().unwrap()).await;
    let asked = json!({"node": "hall", "device": "led/1", "id": sent["id"]});
    assert_eq!(call_as(7, &node, "query:command.show.v1", asked).await.unwrap()["state"], "done");
    assert_eq!(member.obeyed.lock().len(), 1);
    for (kind, input, said) in [
        ("beep", json!({"node": "hall"}), "lacks a grant"),
        ("led", json!({"node": "shed", "index": 0}), "lacks a grant"),
        ("led", json!({"node": "hall/led", "index": 0}), "not a valid machine name"),
        ("led", json!({"node": "hall", "index": 0, "colour": "+12345"}), "#ff8000"),
        ("led", json!({"node": "hall", "index": 0, "within_ms": 3_600_001}), "within_ms"),
        ("fan", json!({"node": "hall", "speed": 1.5}), "between 0 and 1"),
        ("beep", json!({"node": "hall", "duration_ms": 10_001}), "duration_ms"),
        ("beep", json!({"node": "hall", "frequency_hz": 0}), "frequency_hz"),
    ] {
        let error =
            call_as(7, &node, &format!("action:command.{kind}.v1"), input).await.unwrap_err();
        assert!(error.message.contains(said), "{said}: {error}");
    }
}

#[tokio::test]
async fn unclaimed_commands_expire_and_old_records_are_deleted() {
    let hub = Machine::new(HUB).await;
    let node = hub.start(Role::Hub, "hall");
    node.node.stop().await;
    hub.submit(sys::put("/commands/mine/fan", "the owner's own data")).await;
    for index in 0..40 {
        send(&node, "led", json!({"node": "gone", "index": index})).await;
    }
    let store = CommandStore { realm: Arc::clone(&hub.realm), secret: key(HUB) };
    for (hours, count) in [(1, 40), (1, 32), (25, 0)] {
        store.sweep(now_us() + hours * 3_600_000_000).await.unwrap();
        let listed = call(&node, "query:command.list.v1", json!({})).await;
        let commands = listed["commands"].as_array().unwrap();
        assert_eq!(commands.iter().filter(|command| command["state"] == "late").count(), count);
        assert_eq!(commands.len(), count);
    }
    let view = hub.realm.view(Freshness::Local).await.unwrap();
    assert!(althing_realm::kv::get(&view, "/commands/mine/fan").unwrap().is_some());
}

#[tokio::test]
async fn a_hub_without_the_grant_for_commands_still_accepts_pushes() {
    let hub = Machine::with_grants(HUB, althing_readings::grants()).await;
    hub.admit(SPOKE, "shed").await;
    let node = hub.start(Role::Hub, "hall");
    let id = send(&node, "beep", json!({"node": "shed"})).await;
    receive(&node, pushes::sealed(SPOKE, &hub, &pushes::empty("shed"))).await.unwrap();
    assert_eq!(show(&node, "shed", "buzzer", id).await["state"], "waiting");
}
