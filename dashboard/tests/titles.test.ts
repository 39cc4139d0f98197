import assert from "node:assert/strict";
import { test } from "node:test";
import { reword } from "../src/titles/reword.ts";
import { NONE, Titles, titleOf } from "../src/titles/titles.ts";

const LEAK = "mqtt-in/cellar/leak";
const PROBE = "kitchen/bme680/gas-resistance";

function titled(series: Record<string, string>): Titles {
  return new Titles({ ...NONE, series });
}

test("a thing goes by its title, or else by its id", () => {
  const none = new Titles();
  assert.equal(none.series(LEAK), "Cellar: leak");
  assert.equal(none.series(PROBE), "Kitchen: gas resistance (bme680)");
  assert.equal(none.automation("constructor"), "constructor");
  const titles = titled({ "mqtt-in/cellar": "Подвал", "kitchen/bme680": "Küche", [PROBE]: "Luft" });
  assert.equal(titles.series(LEAK), "Подвал: leak");
  assert.equal(titles.series(PROBE), "Küche: Luft");
  assert.equal(
    titles.orElse({ "mqtt-in/cellar": "0x07", [LEAK]: "Leak" }).series(LEAK),
    "Подвал: Leak",
  );
});

test("a title cannot turn the words around it", () => {
  assert.equal(titled({ [LEAK]: "דליפה 2" }).sensor(LEAK), "\u2068דליפה 2\u2069");
  assert.equal(titled({ [LEAK]: "a\u202eb" }).sensor(LEAK), "a\\u202eb");
  assert.equal(titleOf(" \u200fمطبخ\t2 "), "مطبخ 2");
});

test("a sentence of the node gets the words of the form", () => {
  const valve = { series: "mqtt-in/main/valve", topic: "z/main+/set", on: '{"a":1}', off: "OFF" };
  const vocabulary = { titles: titled({ [LEAK]: `$& ${PROBE}` }), switches: [valve] };
  const say = (text: string) => reword(text, [PROBE], vocabulary);
  assert.equal(
    say(`When ${LEAK} is on, switch mqtt-in/main/valve off.`),
    `When Cellar: $& ${PROBE} is on, switch Main off.`,
  );
  assert.equal(say('At 07:00, send "{"a":1}" to "z/main+/set".'), "At 07:00, switch Main on.");
  assert.equal(say(`${PROBE} is silent`), "Kitchen: gas resistance (bme680) is silent");
  for (const kept of [
    `send the notice "see ${LEAK} now"`,
    "topic cmnd/plug/power",
    `at /readings/${LEAK}`,
  ]) {
    assert.equal(say(kept), kept);
  }
});
