import assert from "node:assert/strict";
import { test } from "node:test";
import { MockHost } from "althing/extension/testing";
import Thermostat from "../app.js";

/** @type {(time: string, temperatures: number[]) => unknown[]} */
const states = (time, temperatures) => {
  const host = new MockHost();
  const thermostat = host.start(Thermostat);
  for (const value of temperatures) {
    host.measure("mqtt-in/room/temperature", value, { time_us: Date.parse(time) * 1000 });
  }
  host.settle(thermostat);
  return host.demands.map(({ state }) => state);
};

test("the heater keeps its state near the target", () => {
  assert.deepEqual(states("2026-01-10T12:00Z", [20, 21.2, 22, 20.8]), ["on", "on", "off", "off"]);
});

test("the night begins at 22:00 local time", () => {
  assert.deepEqual(states("2026-01-10T20:30Z", [19]), ["on"]);
  assert.deepEqual(states("2026-04-10T20:30Z", [19]), ["off"]);
});
