import assert from "node:assert/strict";
import { test } from "node:test";
import { Fault } from "althing/plugin";
import { FakeBoard } from "althing/plugin/testing";
import { Receiver } from "../receiver.js";

/** A well-known sentence, whose checksum is known too. */
const MUNICH = "$GPGGA,123519,4807.038,N,01131.000,E,1,08,0.9,545.4,M,46.9,M,,*47\r\n";

/** A receiver, and what it measures after it has sent `text`: values, or reasons. */
function receiver(clock) {
  const [driver, board] = [new Receiver(clock), new FakeBoard()];
  const poll = (text) => {
    board.received = text;
    const readings = board.run(() => driver.poll());
    assert.deepEqual(
      readings.map(({ name, unit }) => [name, unit]),
      [["latitude", "°"], ["longitude", "°"], ["altitude", "m"], ["satellites", ""]],
    );
    return readings.map(({ value, reason }) => reason || value);
  };
  return { board, poll };
}

/** A sentence with its checksum. */
function sentence(text) {
  const sum = Array.from(text).reduce((sum, character) => sum ^ character.charCodeAt(0), 0);
  return `$${text}*${sum.toString(16).padStart(2, "0")}\r\n`;
}

const NO_FIX = sentence("GPGGA,123520,,,,,0,00,99.9,,,,,,");

test("the newest position counts", () => {
  const { board, poll } = receiver();
  assert.deepEqual(poll(NO_FIX + MUNICH), [48.1173, 11.5166667, 545.4, 8]);
  assert.equal(board.baud, 9600);
  const south = sentence("GNGGA,123521,3351.500,S,07030.000,W,1,11,0.8,-3.0,M,,,,");
  const others = sentence("GPRMC,123522,A,,,,,0.0,0.0,230394,,");
  assert.deepEqual(poll(MUNICH + south + others), [-33.8583333, -70.5, -3, 11]);
});

test("a sentence may come in pieces", () => {
  for (let at = 1; at < MUNICH.length; at += 1) {
    const { poll } = receiver();
    assert.equal(typeof poll(MUNICH.slice(0, at))[0], "string", "half a sentence is no position");
    assert.equal(poll(MUNICH.slice(at))[0], 48.1173, `cut at ${at}`);
  }
  const { poll } = receiver();
  assert.equal(poll(MUNICH.slice(9) + MUNICH.slice(0, 30) + MUNICH)[0], 48.1173);
});

test("without a fix there is no place", () => {
  const { poll } = receiver();
  const why = "the receiver has no fix: it has to see the sky";
  assert.deepEqual(poll(MUNICH + NO_FIX), [why, why, why, 0]);
  const flat = sentence("GPGGA,123519,4807.038,N,01131.000,E,1,03,0.9,,M,,M,,");
  assert.deepEqual(poll(flat), [48.1173, 11.5166667, "the receiver does not tell it", 3]);
  const guess = sentence("GPGGA,123519,4807.038,N,01131.000,E,6,00,0.9,545.4,M,46.9,M,,");
  assert.match(poll(guess)[0], /estimates/);
  const nowhere = sentence("GPGGA,123519,9107.038,N,01131.000,Q,1,03,0.9,1e3,M,,M,,");
  assert.deepEqual(new Set(poll(nowhere)), new Set(["the receiver does not tell it", 3]));
});

test("without a position there is a reason", () => {
  let now = 1_800_000_000_000;
  const { board, poll } = receiver(() => now);
  assert.equal(poll("")[0], "the receiver is silent");
  assert.equal(poll(MUNICH.replace("*47", "*48"))[3], "the checksums of the receiver are wrong");
  assert.match(poll([0xff, 0x80, 0x8a])[0], /no position in NMEA 0183 at 9600 baud/);
  assert.match(poll(sentence("GPRMC,123522,A,,,,,0.0,0.0,230394,,"))[0], /no position/);

  assert.equal(poll(MUNICH)[0], 48.1173);
  now += 3_000;
  assert.equal(poll("")[0], 48.1173, "a receiver speaks once a second, and may be a little late");
  now += 1;
  assert.equal(poll("")[0], "the receiver is silent");
  now -= 3_600_000;
  assert.equal(poll("")[0], "the receiver is silent", "whatever the clock is set to");

  board.baud = 0;
  assert.equal(poll(new Fault("this machine has no serial line"))[0], "this machine has no serial line");
  assert.equal(poll(MUNICH)[0], 48.1173);
  assert.equal(board.baud, 9600, "the speed is set again");
});
