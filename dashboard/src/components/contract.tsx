// A form for each call and query of a contract, built from the contract's own description.

import { useErrorBoundary, useState } from "preact/hooks";
import { useAnswer } from "../answer.ts";
import { Away } from "../api.ts";
import type { ProgramOperation } from "../contract.ts";
import { contractIn, inputOf, type Method, WAYS, type Way } from "../contract.ts";
import { write } from "../json.ts";
import { partOf, type Schema } from "../schema.ts";
import { isRefused, useSender } from "../send.ts";
import { plain } from "../words.ts";
import { Allowed } from "./allowed.tsx";
import { AnyMethod } from "./any-method.tsx";
import { Compose, draftFor, jsonOf, ToJson } from "./compose.tsx";
import { Result } from "./result.tsx";
import { Tables } from "./tables.tsx";

export function UseContract({ program }: { program: string }) {
  const { value, error } = useAnswer("query:program.describe.v1", { program });
  if (value === null && (error === null || error instanceof Away)) return null;
  const contract = contractIn(value?.description);
  return (
    <>
      <h2>Use it</h2>
      {contract === null ? (
        <AnyMethod program={program} />
      ) : (
        <>
          <Paragraphs of={contract.about} />
          <Methods program={program} title="Calls" way="call" methods={contract.calls} />
          <Methods program={program} title="Queries" way="query" methods={contract.queries} />
        </>
      )}
      <Tables of={value?.tables ?? []} />
    </>
  );
}

function Paragraphs({ of }: { of: string[] }) {
  return of.map((text, at) => (
    <p key={at} class="soft">
      {text}
    </p>
  ));
}

interface MethodsProps {
  program: string;
  title: string;
  way: Way;
  methods: Method[];
}

function Methods({ program, title, way, methods }: MethodsProps) {
  if (methods.length === 0) return null;
  return (
    <>
      <h3>{title}</h3>
      <ul class="methods">
        {methods.map((method) => (
          // The form keeps its values as long as the method's arguments stay the same.
          <MethodItem
            key={`${method.name} ${write(method.args)}`}
            program={program}
            way={way}
            method={method}
          />
        ))}
      </ul>
    </>
  );
}

interface MethodProps {
  program: string;
  way: Way;
  method: Method;
}

function MethodItem(props: MethodProps) {
  const grant = `${props.program}/${props.method.name}`;
  const [first, ...others] = props.method.about;
  // A contract may have many methods. The form is made when it is wanted, and then stays as it is.
  const [wasOpened, setWasOpened] = useState(false);
  return (
    <li>
      <details onToggle={(event) => event.currentTarget.open && setWasOpened(true)}>
        <summary>
          <b>{plain(props.method.name)}</b>
          {first !== undefined && <span class="hint">{first}</span>}
        </summary>
        <Paragraphs of={others} />
        {wasOpened && (
          <Allowed to={grant} otherwise={`You may not use ${plain(grant)}.`}>
            <MethodForm {...props} />
          </Allowed>
        )}
      </details>
    </li>
  );
}

function MethodForm(props: MethodProps) {
  // A circular schema cannot become a form, but raw JSON always works.
  const [broken] = useErrorBoundary();
  const schema = broken === undefined ? props.method.args : null;
  return <Fill key={schema === null ? "json" : "form"} {...props} schema={schema} />;
}

function Fill({ program, way, method, schema }: MethodProps & { schema: Schema | null }) {
  const part = schema === null ? null : partOf(schema, schema);
  const form = part?.is === "anything" ? null : schema;
  const takesNothing = part?.is === "object" && part.fields.length === 0 && part.others === null;
  const [draft, setDraft] = useState(() => draftFor(form));
  const { sending, isBusy, send } = useSender<ProgramOperation>();
  const name = plain(method.name);
  const submit = (event: Event) => {
    event.preventDefault();
    void send(WAYS[way].operation, inputOf(program, method.name, jsonOf(draft)));
  };
  return (
    <>
      <form aria-label={name} onSubmit={submit}>
        {!takesNothing && (
          <Compose schema={form} label="Arguments" draft={draft} onChange={setDraft} />
        )}
        <div class="buttons">
          <button
            type="submit"
            class={way === "query" ? "second" : ""}
            disabled={isBusy || isRefused(sending)}
          >
            {WAYS[way].words}
          </button>
          {!takesNothing && <ToJson draft={draft} onChange={setDraft} />}
        </div>
      </form>
      <Result sending={sending} label={`Answer of ${name}`} />
    </>
  );
}
