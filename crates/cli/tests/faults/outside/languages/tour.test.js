// The tour on the mock.

import { test } from "node:test";
import { MockHost } from "althing/extension/testing";
import { tour } from "../app.js";

test("the mock answers as a node does", () => {
  tour(new MockHost({ limits: { payload_bytes_max: 4096, reply_bytes_max: 4096 } }).client);
});
