import assert from "node:assert/strict";
import { test } from "node:test";
import { fromUtf8, Passing, Permanent, task, text, u32, utf8 } from "althing/task";
import { MockJob } from "althing/task/testing";
import { describe } from "../src/task/task.js";

const run = (work, offer) => new MockJob(offer).run(task({ run: (_, job) => work(job) }));
const fails = (kind, reason) => (error) => error instanceof kind && reason.test(error.message);

test("arguments are checked and described", () => {
  const made = task({
    args: { name: text.about("A name."), times: u32.or(2) },
    place: "/out",
    run: ({ name, times }) => name.repeat(times),
  });
  assert.equal(new MockJob().run(made, { name: "ab" }).value, "abab");
  assert.throws(
    () => new MockJob().run(made),
    fails(Permanent, /^arguments: missing field `name`/),
  );
  const { schema, place } = describe(made);
  assert.deepEqual([JSON.parse(schema).properties.name.description, place], ["A name.", "/out"]);
  assert.throws(() => task({ run() {}, arguments: {} }), /unknown field `arguments`/);
});

test("an exception is a passing failure, and its stack is logged", () => {
  const job = new MockJob();
  const broken = task({ run: ({ item }) => item.price });
  assert.throws(() => job.run(broken), fails(Passing, /^TypeError: .*price/));
  assert.match(job.logs[1].text, /task.test.js:\d+/);
  const refuse = () => {
    throw new Permanent("never");
  };
  assert.throws(() => run(refuse), fails(Permanent, /^never$/));
});

test("the value is a string or nothing", () => {
  assert.equal(run(() => {}).value, "");
  assert.throws(() => run(() => ({})), /must return a string or nothing/);
  assert.throws(() => run(async () => "late"), /remove `async`/);
});

test("lines come whole, wherever the pieces end", () => {
  const long = `a${"😀".repeat(150_000)}`;
  const lines = (content) =>
    JSON.parse(
      run((job) => JSON.stringify([...job.open("/a").lines()]), { inputs: { "/a": content } })
        .value,
    );
  assert.deepEqual(lines(`${long}\r\n\n${long}`), [long, "", long]);
  assert.deepEqual([lines(""), lines("\n"), lines("a\n")], [[], [""], ["a"]]);
  assert.throws(() => lines(Uint8Array.of(0xff, 10)), fails(Permanent, /^\/a: is not UTF-8/));
});

test("files, keys and progress are the result", () => {
  const large = new Uint8Array((2 << 20) + 1).fill(7);
  const done = run((job) => {
    job.create("file").write(large);
    job.put("key", "é");
    job.progress(1, 2, "half");
    assert.throws(() => job.create("key"), Permanent);
    assert.throws(() => job.open(5), /open: the input must be a string, not 5/);
    assert.throws(() => job.progress(-1), /progress: done must be a number/);
  });
  assert.deepEqual(
    done.outputs,
    new Map([
      ["file", large],
      ["key", utf8("é")],
    ]),
  );
  assert.deepEqual(done.progress, { done: 1, total: 2, note: "half" });
});

test("a reader closes at its end, and a writer must be closed", () => {
  const hundred = (each) => (job) => {
    for (let number = 0; number < 100; number += 1) each(job, String(number));
  };
  run(
    hundred((job) => job.open("/a").text()),
    { inputs: { "/a": "a" } },
  );
  run(hundred((job, name) => job.create(name).close()));
  assert.throws(() => run(hundred((job, name) => job.create(name))), /at most 64 may be open/);
});

test("an attempt starts from the last checkpoint", () => {
  const job = new MockJob();
  const resuming = task({
    run(_, job) {
      if (job.attempt === 2) return `${fromUtf8(job.scratch("step"))} ${job.scratch("lost")}`;
      job.setScratch("step", "saved");
      job.checkpoint();
      job.setScratch("lost", "yes");
      throw new Passing("later");
    },
  });
  assert.throws(() => job.run(resuming), Passing);
  assert.equal(job.run(resuming).value, "saved null");
});

test("only granted folders and addresses are there", () => {
  const offer = { files: { "models/words": "one" }, addresses: { echo: (bytes) => bytes } };
  const done = run((job) => {
    assert.throws(() => job.openFile("other", "words"), Passing);
    assert.throws(() => job.connect("other"), Passing);
    const { reader, writer } = job.connect("echo");
    writer.write(job.openFile("models", "words").bytes());
    return fromUtf8(reader.read(2));
  }, offer);
  assert.equal(done.value, "on");
});
