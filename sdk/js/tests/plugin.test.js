import assert from "node:assert/strict";
import { test } from "node:test";
import {
  Fault, Reading, buzzer, fan, gpio, i2c, leds, log, sensors, spi, system, uart,
} from "althing/plugin";
import { FakeBoard, Registers } from "althing/plugin/testing";
import { readingsOf } from "../src/plugin/poll.js";

test("a reading has a value or a reason", () => {
  const { name, value, unit, quality, reason, timeUs } = new Reading("load", 0.5);
  assert.deepEqual([name, value, unit, quality, reason, timeUs], ["load", 0.5, "", "good", "", null]);
  const guess = Reading.uncertain("load", 0, "", "it warms up");
  assert.deepEqual([guess.value, guess.quality, guess.reason], [0, "uncertain", "it warms up"]);
  const none = Reading.bad("load", "", new Fault(undefined, "no-answer"));
  assert.deepEqual([none.value, none.quality, none.reason], [null, "bad", "no device answers"]);
  for (const value of [NaN, Infinity, null, undefined, "1"]) {
    assert.throws(() => new Reading("load", value), /reading load: .* is no number/);
  }
});

test("a poll gives readings, or an error with the remedy", () => {
  const reading = new Reading("one", 1);
  assert.deepEqual(readingsOf(() => [reading]), [reading]);
  assert.deepEqual(readingsOf(function* () { yield reading; }), [reading]);
  assert.throws(() => readingsOf(async () => [reading]), /remove `async`/);
  assert.throws(() => readingsOf(async function* () {}), /remove `async`/);
  assert.throws(() => readingsOf(() => [Promise.resolve(reading)]), /remove `async`/);
  assert.throws(() => readingsOf(() => {}), /returned undefined; return a list/);
  assert.throws(() => readingsOf(() => reading), /return a list/);
  assert.throws(() => readingsOf(() => [{ value: 1 }]), /{ value: 1 } is no Reading/);
  assert.throws(() => new FakeBoard().run(async function poll() {}), /poll: .*remove `async`/);
});

test("a conversation goes in steps", () => {
  const board = new FakeBoard();
  // biome-ignore lint/complexity/useSimpleNumberKeys: data sheets give registers in hexadecimal
  const device = new Registers({ 0xd0: [0x60], 0xf7: [1, 2, 3] });
  board.devices.set(0x76, device);
  const steps = [{ write: [0xf4, 0x25] }, { delayMs: 1.5 }, { write: [0xf7] }, { read: 2 }, { read: 1 }];
  assert.deepEqual(board.run(() => i2c.run(0x76, steps)), Uint8Array.of(1, 2, 3));
  assert.deepEqual([device.writes, board.waitedUs], [[[0xf4, 0x25]], 1500]);
  assert.deepEqual(board.run(() => i2c.writeRead(0x76, [0xd0], 1)), Uint8Array.of(0x60));
  assert.throws(() => board.run(() => i2c.run(0x76, [{ wait: 1 }])), /a step is/);
});

test("the rest of the board does what it is told", () => {
  const board = new FakeBoard();
  board.received = "abc";
  board.pins.set(4, true);
  board.edges.set(4, [{ high: true, atUs: 5 }, { high: false, atUs: 50 }]);
  const red = { red: 255, green: 0, blue: 0 };
  board.run(() => {
    assert.deepEqual([uart.read(2), uart.read(2)], [Uint8Array.of(97, 98), Uint8Array.of(99)]);
    assert.deepEqual([uart.write([1, 2]), spi.transfer([3])], [2, Uint8Array.of(0)]);
    assert.equal(gpio.read(4), true);
    assert.deepEqual(gpio.edges(4, 0, 10), [{ high: true, atUs: 5 }]);
    uart.setBaud(4800);
    gpio.write(5, false);
    gpio.pwm(6, 50, 0.5);
    leds.all(red);
    leds.set(1, { ...red, red: 1 });
    buzzer.beep(440, 10);
    fan.set(0.5);
    log.warn("odd");
    assert.deepEqual([system.uptime(), sensors.latest()], [3600, []]);
  });
  assert.deepEqual([board.sent, board.spi, board.baud], [[1, 2], [[3]], 4800]);
  assert.deepEqual([board.pins.get(5), board.pwm.get(6)], [false, { frequencyHz: 50, duty: 0.5 }]);
  assert.deepEqual(board.leds.slice(0, 3).map(({ red }) => red), [255, 1, 255]);
  assert.deepEqual([board.beeps, board.fanSpeed], [[{ frequencyHz: 440, durationMs: 10 }], 0.5]);
  assert.deepEqual(board.lines, [{ level: "warn", text: "odd" }]);
});

test("the kernel has a DHT22 at some pins", () => {
  const board = new FakeBoard();
  const climate = { celsius: 21.5, humidityPercent: 40 };
  board.dht22s.set(4, climate).set(5, new Fault(undefined, "no-answer"));
  assert.deepEqual(board.run(() => [gpio.dht22(4), gpio.dht22(6)]), [climate, null]);
  assert.throws(() => board.run(() => gpio.dht22(5)), { kind: "no-answer" });
});

test("what is not there is a fault", () => {
  const board = new FakeBoard();
  board.devices.set(0x10, new Fault(undefined, "stuck"));
  const fails = (call, kind) => assert.throws(() => board.run(call), { name: "Fault", kind });
  fails(() => i2c.writeRead(0x11, [0], 1), "no-answer");
  fails(() => i2c.writeRead(0x10, [0], 1), "stuck");
  fails(() => gpio.read(1), "absent");
  fails(() => leds.set(8, {}), "absent");
  fails(() => system.memory(), "broken");
  assert.throws(() => uart.read(1), /no call is running/);
});
