// Fields for a JSON schema.

import { useId, useRef, useState } from "preact/hooks";
import { isObject, type Json, type JsonObject } from "../json.ts";
import {
  blank,
  type Field,
  fits,
  type Option,
  partOf,
  resolve,
  type Schema,
  withoutNull,
} from "../schema.ts";
import { plain } from "../words.ts";
import {
  Anything,
  Check,
  hintOf,
  hintWithout,
  NumberField,
  type Props,
  Text,
  TextInput,
  titleOf,
} from "./value-fields.tsx";

export function SchemaField(props: Props) {
  const { root, schema, value, onChange, label } = props;
  const part = partOf(root, schema);
  switch (part.is) {
    case "choice":
      return <Choice {...props} options={part.options} />;
    case "fixed":
      return null;
    case "object":
      return (
        <Group label={label} hint={hintOf(root, schema)}>
          {part.fields.map((field) => (
            <ObjectField key={field.name} {...props} field={field} />
          ))}
          {part.others && <Pairs {...props} known={part.fields} others={part.others} />}
        </Group>
      );
    case "tuple":
      return (
        <Group label={label} hint={hintOf(root, schema)}>
          {part.items.map((item, at) => (
            <SchemaField
              key={at}
              root={root}
              schema={item}
              label={`${at + 1}`}
              value={itemsOf(value)[at] ?? null}
              onChange={(item) => onChange(itemsOf(value).with(at, item))}
            />
          ))}
        </Group>
      );
    case "list":
      return <List {...props} schema={part.items} hint={hintOf(root, schema)} />;
    case "boolean":
      return (
        <Check
          label={label}
          hint={hintOf(root, schema)}
          isOn={value === true}
          onChange={onChange}
        />
      );
    case "text":
      return <Text {...props} />;
    case "anything":
      return <Anything {...props} />;
    default:
      return <NumberField {...props} isInteger={part.is === "integer"} />;
  }
}

function Group(props: { label: string; hint: string; children: preact.ComponentChildren }) {
  return (
    <fieldset>
      {props.label !== "" && <legend>{props.label}</legend>}
      {props.hint !== "" && <p class="hint">{props.hint}</p>}
      {props.children}
    </fieldset>
  );
}

function Choice(props: Props & { options: Option[] }) {
  const { root, value, onChange, options, label } = props;
  const id = useId();
  // Two options may look the same while they are empty, so the choice is remembered.
  const [chosen, setChosen] = useState(() =>
    Math.max(
      0,
      options.findIndex((option) => fits(root, option.schema, value)),
    ),
  );
  const option = options[chosen];
  const choose = (at: number) => {
    setChosen(at);
    onChange(blank(root, options[at]?.schema ?? {}));
  };
  return (
    <div class="choice">
      <label for={id}>{label}</label>
      <select
        id={id}
        value={chosen}
        onChange={(event) => choose(Number(event.currentTarget.value))}
      >
        {options.map((each, at) => (
          <option key={each.label} value={at}>
            {plain(each.label)}
          </option>
        ))}
      </select>
      {option && <Variant key={chosen} {...props} schema={option.schema} name={option.label} />}
    </div>
  );
}

/** The fields of an option. A Rust enum nests them under the variant's name, which is already shown. */
function Variant(props: Props & { name: string }) {
  const { root, schema, value, onChange, name } = props;
  const part = partOf(root, schema);
  const only = part.is === "object" && part.fields.length === 1 ? part.fields[0] : undefined;
  if (only?.name !== name) return <SchemaField {...props} label="" />;
  return (
    <>
      <p class="hint">{hintOf(root, schema)}</p>
      <SchemaField
        root={root}
        schema={only.schema}
        label=""
        value={isObject(value) ? (value[name] ?? null) : null}
        onChange={(inner) => onChange({ [name]: inner })}
      />
    </>
  );
}

function ObjectField(props: Props & { field: Field }) {
  const { root, field, onChange } = props;
  const value: JsonObject = isObject(props.value) ? props.value : {};
  const isGiven = Object.hasOwn(value, field.name);
  const given = isGiven ? value[field.name] : undefined;
  const { [field.name]: _gone, ...rest } = value;
  const name = plain(field.name);
  const schema = field.isRequired ? field.schema : withoutNull(root, field.schema);
  const give = (item: Json) => onChange({ ...value, [field.name]: item });
  const editor = (
    <SchemaField root={root} schema={schema} label={name} value={given ?? null} onChange={give} />
  );
  if (field.isRequired) return editor;
  if (isSwitch(root, schema)) {
    const turn = (isOn: Json) => (isOn === true ? give(true) : onChange(rest));
    return (
      <SchemaField {...props} schema={schema} label={name} value={given ?? false} onChange={turn} />
    );
  }
  return (
    <div class="optional">
      <Check
        label={`with ${name}`}
        hint={isGiven ? "" : hintWithout(root, schema)}
        isOn={isGiven}
        onChange={(isWanted) => (isWanted ? give(blank(root, schema)) : onChange(rest))}
      />
      {isGiven && editor}
    </div>
  );
}

/** Whether it is off when it is left out: then one box to tick says it all. */
function isSwitch(root: Schema, schema: Schema): boolean {
  return partOf(root, schema).is === "boolean" && resolve(root, schema).default === false;
}

/** An object whose names the person chooses. */
function Pairs(props: Props & { known: Field[]; others: Schema }) {
  const { root, others, onChange, known } = props;
  const value: JsonObject = isObject(props.value) ? props.value : {};
  const isKnown = (name: string) => known.some((field) => field.name === name);
  const fixed = Object.entries(value).filter(([name]) => isKnown(name));
  const [pairs, setPairs] = useState(() =>
    Object.entries(value).filter(([name]) => !isKnown(name)),
  );
  const change = (next: [string, Json][]) => {
    setPairs(next);
    onChange(Object.fromEntries([...fixed, ...next]));
  };
  const keys = useKeys(pairs.length);
  const remove = (at: number) => {
    keys.splice(at, 1);
    change(pairs.toSpliced(at, 1));
  };
  // JSON schema describes the names of such an object in a schema of their own.
  const { propertyNames } = resolve(root, props.schema);
  const names = isObject(propertyNames) ? propertyNames : {};
  const nameLabel = titleOf(root, names, "name");
  const isTaken = (name: string, at: number) =>
    isKnown(name) || pairs.some(([other], place) => place < at && other === name);
  return (
    <div class="items">
      {pairs.map(([name, item], at) => (
        <div class="item" key={keys[at]}>
          <TextInput
            label={nameLabel}
            hint={hintOf(root, names)}
            value={name}
            problem={isTaken(name, at) ? "This name is already in use." : ""}
            onChange={(next) => change(pairs.with(at, [next, item]))}
          />
          <SchemaField
            root={root}
            schema={others}
            label={titleOf(root, others, "value")}
            value={item}
            onChange={(next) => change(pairs.with(at, [name, next]))}
          />
          <Remove onClick={() => remove(at)} what={name} />
        </div>
      ))}
      <button type="button" onClick={() => change([...pairs, ["", blank(root, others)]])}>
        Add {nameLabel === "name" ? "a name" : nameLabel}
      </button>
    </div>
  );
}

function List(props: Props & { hint: string }) {
  const { root, schema, onChange, label } = props;
  const items = itemsOf(props.value);
  const keys = useKeys(items.length);
  const remove = (at: number) => {
    keys.splice(at, 1);
    onChange(items.toSpliced(at, 1));
  };
  return (
    <Group label={label} hint={props.hint}>
      {items.map((item, at) => (
        <div class="item" key={keys[at]}>
          <SchemaField
            root={root}
            schema={schema}
            label={`${label} ${at + 1}`}
            value={item}
            onChange={(next) => onChange(items.with(at, next))}
          />
          <Remove onClick={() => remove(at)} what={`${label} ${at + 1}`} />
        </div>
      ))}
      <button type="button" onClick={() => onChange([...items, blank(root, schema)])}>
        Add an item
      </button>
    </Group>
  );
}

/** A key for each item that stays with it when one before it goes: items have no name of their own. */
function useKeys(count: number): number[] {
  const next = useRef(0);
  const keys = useRef<number[]>([]);
  while (keys.current.length < count) keys.current.push(next.current++);
  return keys.current;
}

function Remove(props: { onClick: () => void; what: string }) {
  return (
    <button type="button" class="quiet" onClick={props.onClick} aria-label={`Remove ${props.what}`}>
      Remove
    </button>
  );
}

function itemsOf(value: Json): Json[] {
  return Array.isArray(value) ? value : [];
}
