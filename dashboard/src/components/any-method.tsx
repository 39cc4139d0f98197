// A method and its arguments, written by hand: for a contract that does not say what it takes, or not to
// this person.

import { useState } from "preact/hooks";
import type { ProgramOperation } from "../contract.ts";
import { WAYS, type Way } from "../contract.ts";
import { read } from "../json.ts";
import type { Input } from "../operations.ts";
import { methodsListedIn } from "../released.ts";
import { isRefused, useSender } from "../send.ts";
import { plain } from "../words.ts";
import { JsonText } from "./json-text.tsx";
import { Result } from "./result.tsx";

export function AnyMethod({ program }: { program: string }) {
  const [method, setMethod] = useState("");
  const [args, setArgs] = useState("");
  const { sending, isBusy, send, forget } = useSender<ProgramOperation>();
  const isStuck = isBusy || isRefused(sending);
  const choose = (name: string) => {
    setMethod(name);
    forget();
  };
  const use = (event: SubmitEvent) => {
    event.preventDefault();
    const way: Way = event.submitter?.getAttribute("value") === "query" ? "query" : "call";
    const input: Input<ProgramOperation> = { program, method: method.trim() };
    if (args.trim() !== "") input.args = read(args);
    void send(WAYS[way].operation, input);
  };
  return (
    <>
      <form class="card" onSubmit={use}>
        <label class="field">
          <span>Method</span>
          <input
            type="text"
            required
            autocomplete="off"
            autocapitalize="off"
            spellcheck={false}
            value={method}
            onInput={(event) => choose(event.currentTarget.value)}
          />
          <small>If you enter an unknown name, the program lists its methods.</small>
        </label>
        <JsonText
          label="Arguments"
          placeholder='{"by": 2}'
          mayBeEmpty
          text={args}
          onChange={setArgs}
        />
        <div class="buttons">
          <button type="submit" class="second" value="query" disabled={isStuck}>
            {WAYS.query.words}
          </button>
          <button type="submit" value="call" disabled={isStuck}>
            {WAYS.call.words}
          </button>
        </div>
      </form>
      <Result sending={sending} label="Answer">
        <Methods
          names={sending.state === "failed" ? methodsListedIn(sending.error) : []}
          onChoose={choose}
        />
      </Result>
    </>
  );
}

function Methods({ names, onChoose }: { names: string[]; onChoose: (name: string) => void }) {
  if (names.length === 0) return null;
  return (
    <div class="buttons">
      {" "}
      Choose{" "}
      {names.map((name) => (
        <button key={name} type="button" class="second" onClick={() => onChoose(name)}>
          {plain(name)}
        </button>
      ))}
    </div>
  );
}
