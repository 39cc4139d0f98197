// A JSON schema as a form: which fields there are, what is in them at first. The schemas are those that
// the SDKs make of types; what a form cannot show is written as JSON. The program has the last word
// about a message, so nothing is checked here that the person would not see at once.

import { decode } from "./decode.ts";
import { isObject, type Json, type JsonObject, write } from "./json.ts";
import { inAscii, readDecimal } from "./numbers.ts";

export type Schema = JsonObject;

/** What a person fills in. */
export type Part =
  | { is: "choice"; options: Option[] }
  | { is: "fixed"; value: Json }
  | { is: "object"; fields: Field[]; others: Schema | null }
  | { is: "list"; items: Schema }
  | { is: "tuple"; items: Schema[] }
  | { is: "text" | "integer" | "number" | "boolean" | "anything" };

export interface Option {
  label: string;
  schema: Schema;
}

export interface Field {
  name: string;
  schema: Schema;
  isRequired: boolean;
}

const REFERENCES_MAX = 32;
/** A schema may hold itself; what is deeper starts empty. */
const BLANK_DEPTH_MAX = 8;
const ANYTHING: Schema = {};
const NOTHING: Schema = { type: "null" };

/** The schema that `reference` (`#/$defs/Name`) names. */
function lookUp(root: Schema, reference: string): Schema {
  let found: Json | undefined = root;
  for (const step of reference.replace(/^#\/?/, "").split("/").filter(Boolean)) {
    const name = decode(step).replaceAll("~1", "/").replaceAll("~0", "~");
    found = isObject(found) ? found[name] : undefined;
  }
  return schemaOf(found);
}

function schemaOf(value: Json | undefined): Schema {
  return isObject(value) ? value : ANYTHING;
}

function schemasOf(value: Json | undefined): Schema[] {
  return Array.isArray(value) ? value.map(schemaOf) : [];
}

/** `schema` without references, and with all of `allOf` in one. */
export function resolve(root: Schema, schema: Schema): Schema {
  let { $ref: reference, allOf, ...own } = schema;
  for (let left = REFERENCES_MAX; typeof reference === "string" && left > 0; left -= 1) {
    const { $ref: next, ...found } = lookUp(root, reference);
    own = merge(found, own);
    reference = next;
  }
  for (const part of schemasOf(allOf)) own = merge(resolve(root, part), own);
  return own;
}

/** The fields of both schemas. For everything else, `over` wins. */
function merge(under: Schema, over: Schema): Schema {
  const merged = { ...under, ...over };
  if (isObject(under.properties) && isObject(over.properties)) {
    merged.properties = { ...under.properties, ...over.properties };
  }
  if (Array.isArray(under.required) && Array.isArray(over.required)) {
    merged.required = [...under.required, ...over.required];
  }
  return merged;
}

export function partOf(root: Schema, schema: Schema): Part {
  const known = resolve(root, schema);
  const options = optionsOf(root, known);
  if (options.length > 1) return { is: "choice", options };
  if (options[0] && options[0].schema !== known) return partOf(root, options[0].schema);
  if (known.const !== undefined) return { is: "fixed", value: known.const };
  const type = Array.isArray(known.type) ? known.type[0] : known.type;
  if (type === "object" || isObject(known.properties)) return objectOf(known);
  if (Array.isArray(known.prefixItems)) {
    return { is: "tuple", items: schemasOf(known.prefixItems) };
  }
  if (type === "array") return { is: "list", items: schemaOf(known.items) };
  if (type === "string") return { is: "text" };
  if (type === "null") return { is: "fixed", value: null };
  if (type === "integer" || type === "number" || type === "boolean") return { is: type };
  return { is: "anything" };
}

function objectOf(schema: Schema): Part {
  const required = Array.isArray(schema.required) ? schema.required.map(String) : [];
  const properties = isObject(schema.properties) ? schema.properties : {};
  // `required` has the order of the author; the properties are sorted by name.
  const names = new Set([...required, ...Object.keys(properties)]);
  const fields = [...names].map((name) => ({
    name,
    schema: schemaOf(Object.hasOwn(properties, name) ? properties[name] : undefined),
    isRequired: required.includes(name),
  }));
  const others = isObject(schema.additionalProperties) ? schema.additionalProperties : null;
  if (fields.length === 0 && others === null && schema.additionalProperties !== false) {
    return schema.properties === undefined ? { is: "anything" } : { is: "object", fields, others };
  }
  return { is: "object", fields, others };
}

/** The options of a schema. With fewer than two, there is nothing to choose. */
function optionsOf(root: Schema, schema: Schema): Option[] {
  // The default of the whole schema does not apply to each of its options.
  const { oneOf, anyOf, enum: values, default: _start, ...rest } = schema;
  if (Array.isArray(values)) {
    return values.map((value) => ({ label: labelOf(value), schema: { const: value } }));
  }
  if (Array.isArray(rest.type) && rest.type.length > 1) {
    return rest.type.map((type) => ({ label: labelOf(type), schema: { ...rest, type } }));
  }
  const { title: _title, description: _description, ...shared } = rest;
  const alternatives = [...schemasOf(oneOf), ...schemasOf(anyOf)];
  return alternatives.flatMap((alternative, at) => {
    const known = merge(shared, resolve(root, alternative));
    if (Array.isArray(known.enum)) return optionsOf(root, known);
    return [{ label: nameOfOption(known) ?? `choice ${at + 1}`, schema: known }];
  });
}

/** The label of an option. For a Rust enum, it is the name of the variant. */
function nameOfOption(schema: Schema): string | null {
  if (schema.const !== undefined) return labelOf(schema.const);
  const properties = isObject(schema.properties) ? Object.entries(schema.properties) : [];
  const [first] = properties;
  if (first && properties.length === 1) return first[0];
  for (const [, property] of properties) {
    if (isObject(property) && typeof property.const === "string") return property.const;
  }
  if (typeof schema.title === "string") return schema.title;
  return typeof schema.type === "string" ? labelOf(schema.type) : null;
}

function labelOf(value: Json): string {
  if (value === null || value === "null") return "nothing";
  return typeof value === "string" ? value : write(value);
}

/** The schema of a field that may be left out, without the `null` that says so once more. */
export function withoutNull(root: Schema, schema: Schema): Schema {
  const part = partOf(root, schema);
  if (part.is !== "choice") return schema;
  const rest = part.options.filter((option) => !isNothing(root, option.schema));
  const [only] = rest;
  if (rest.length === part.options.length || !only) return schema;
  const { description: words, default: start = null } = resolve(root, schema);
  const kept = rest.length === 1 ? only.schema : { oneOf: rest.map((option) => option.schema) };
  return {
    ...(words !== undefined && { description: words }),
    ...kept,
    ...(start !== null && { default: start }),
  };
}

function isNothing(root: Schema, schema: Schema): boolean {
  const part = partOf(root, schema);
  return part.is === "fixed" && part.value === null;
}

/** The initial value of a form. Numbers and free-form JSON start as `null`. */
export function blank(root: Schema, schema: Schema, depth = 0): Json {
  const known = resolve(root, schema);
  if (known.default !== undefined) return known.default;
  if (depth > BLANK_DEPTH_MAX) return null;
  const part = partOf(root, schema);
  const inner = (deeper: Schema) => blank(root, deeper, depth + 1);
  switch (part.is) {
    case "choice":
      return inner(part.options[0]?.schema ?? NOTHING);
    case "fixed":
      return part.value;
    case "object": {
      const required = part.fields.filter((field) => field.isRequired);
      return Object.fromEntries(required.map((field) => [field.name, inner(field.schema)]));
    }
    case "tuple":
      return part.items.map(inner);
    case "list":
      return [];
    case "text":
      return "";
    case "boolean":
      return false;
    default:
      return null;
  }
}

/** Whether a form for `schema` can show `value`. */
export function fits(root: Schema, schema: Schema, value: Json): boolean {
  const part = partOf(root, schema);
  switch (part.is) {
    case "choice":
      return part.options.some((option) => fits(root, option.schema, value));
    case "fixed":
      return write(part.value) === write(value);
    case "object":
      return isObject(value) && fitsObject(root, part, value);
    case "tuple":
      return Array.isArray(value) && value.length === part.items.length;
    case "list":
      return Array.isArray(value) && value.every((item) => fits(root, part.items, item));
    case "text":
      return typeof value === "string";
    case "boolean":
      return typeof value === "boolean";
    case "anything":
      return true;
    default:
      return value === null || typeof value === "number" || typeof value === "bigint";
  }
}

function fitsObject(
  root: Schema,
  part: Extract<Part, { is: "object" }>,
  value: JsonObject,
): boolean {
  const fields = new Map(part.fields.map((field) => [field.name, field]));
  const hasAll = part.fields.every(
    (field) => !field.isRequired || Object.hasOwn(value, field.name),
  );
  const isKnown = ([name, item]: [string, Json]) => {
    const schema = fields.get(name)?.schema ?? part.others;
    return schema !== null && fits(root, schema, item);
  };
  return hasAll && Object.entries(value).every(isKnown);
}

/** Parses the text of a number field. An error explains why it is invalid. */
export function readNumber(text: string, schema: Schema, isInteger: boolean): Json | Error {
  const given = inAscii(text).replace(/^\+/, "");
  if (isInteger && !/^-?\d+$/.test(given)) return new Error("Enter a whole number, such as 12.");
  const value = readDecimal(text);
  if (value instanceof Error) return value;
  const { minimum: least, maximum: most } = schema;
  // Comparing a bigint with a number is exact.
  const exact = /^-?\d+$/.test(given) ? BigInt(given) : value;
  if (isNumber(least) && exact < least) return new Error(`The minimum is ${least}.`);
  if (isNumber(most) && exact > most) return new Error(`The maximum is ${most}.`);
  return typeof exact === "bigint" && !Number.isSafeInteger(value) ? exact : value;
}

function isNumber(value: Json | undefined): value is number | bigint {
  return typeof value === "number" || typeof value === "bigint";
}
