// The operations of the mock.

import { isUtf8 } from "node:buffer";
import { isDeepStrictEqual } from "node:util";
import { joined } from "../../bytes.js";
import { decode } from "../../utf8.js";
import { toBase64 } from "../base64.js";
import { SCRATCH } from "../client.js";
import {
  bounded,
  bytesIn,
  checkRevision,
  compare,
  folder,
  piece,
  refusal,
  rooted,
  shown,
  timeUs,
} from "./tree.js";

/** A node looks at the ending of the path. The mock does not. */
const MEDIA_TYPE = "application/octet-stream";
const [PAGE, PAGE_MAX] = [100, 1_000];

const ENTRIES = {
  "action:vdfs.create_entry.v1"(tree, input) {
    const { name, entry_type: entryType, metadata = {}, content_type = MEDIA_TYPE } = input;
    const data = tree.receive(input.path, input);
    const changed = tree.write(tree.free(input.path, input.on_conflict), data, content_type);
    Object.assign(tree.find(changed.path), { name, entryType, metadata });
    return changed;
  },
  "action:vdfs.update_metadata.v1"(tree, input) {
    const [file, { namespace, replace }] = [tree.find(input.entry), input];
    checkRevision(file.revision, input);
    const fields = withoutNulls({ ...(replace ? {} : file.metadata[namespace]), ...input.fields });
    file.metadata[namespace] = fields;
    if (Object.keys(fields).length === 0) delete file.metadata[namespace];
    return tree.note(file, "metadata");
  },
  "action:vdfs.move_entry.v1"(tree, input) {
    const [file, to] = [tree.find(input.entry), tree.free(input.to, input.on_conflict)];
    tree.remove(file);
    tree.files.set(to, file);
    return tree.write(to, file.data, file.contentType);
  },
  "action:vdfs.delete_entry.v1": (tree, { entry }) => tree.remove(tree.find(entry)),
  "query:vdfs.get_entry.v1": (tree, { entry }) => shown(tree.find(entry)),
  "query:vdfs.list_entries.v1": (tree, input) => page(tree, input, () => true),
  "query:vdfs.search.v1": (tree, input) =>
    page(tree, { ...input, recursive: true }, (entry) => isFound(entry, input)),
};

const BYTES = {
  "action:vdfs.write_sidecar.v1"(tree, input) {
    const [file, { name }, { writer, index }] = [tree.find(input.entry), input, tree];
    const data = tree.receive(`${file.path}/.vdfs`, input);
    checkRevision(file.revision, input);
    file.sidecars.set(`${writer}/${name}`, { name, writer, data, index });
    return tree.note(file, "sidecar", name);
  },
  "query:vdfs.read_sidecar.v1"(tree, input) {
    const { entry, name, writer = tree.writer } = input;
    const sidecar = tree.find(entry).sidecars.get(`${writer}/${name}`);
    if (sidecar) return piece(sidecar.data, input);
    throw refusal("not-found", `sidecar "${name}" of ${entry}: ${writer} has not written it`);
  },
  "query:vdfs.list_sidecars.v1"(tree, { entry }) {
    const file = tree.find(entry);
    const sidecars = [...file.sidecars.keys()].sort(compare).map((key) => {
      const { name, writer, data, index } = file.sidecars.get(key);
      const path = `${file.path}/.vdfs/sidecars/${key}`;
      return { name, writer, path, size: data.length, modified_us: timeUs(index) };
    });
    return { sidecars };
  },
  "action:capsule.append.v1"(tree, input) {
    const { path, upload, offset } = input;
    const data = joined([offset ? tree.take(path, upload, offset) : [], bytesIn(input, "data")]);
    tree.keep(path, upload, data);
    return { offset: data.length };
  },
  "action:capsule.put.v1"(tree, input) {
    const path = rooted(input.path);
    const data = tree.take(path, input.upload, input.size);
    checkRevision(tree.files.get(path)?.revision ?? 0, input);
    return { index: tree.write(path, data, input.content_type ?? MEDIA_TYPE).index };
  },
  "query:capsule.read.v1"(tree, input) {
    const file = tree.find(rooted(input.path));
    if (file.contentType) return piece(file.data, input);
    throw refusal("not-found", `capsule ${file.path}: is a plain value`);
  },
};

const KEYS = {
  "query:kv.get.v1"(tree, input) {
    const key = keyIn(input, "key");
    if (tree.files.has(key)) return item(tree.files.get(key), false);
    throw refusal("not-found", `key ${key}: does not exist`);
  },
  "query:kv.list.v1"(tree, input) {
    const [after, length] = [keyIn(input, "after"), bounded("limit", input.limit ?? PAGE, PAGE_MAX)];
    const keys = tree.below(keyIn(input, "prefix")).filter((key) => compare(key, after) > 0);
    const items = keys.slice(0, length).map((key) => item(tree.files.get(key), input.keys_only));
    return { items, more: keys.length > length, index: tree.index };
  },
  "action:kv.put.v1"(tree, input) {
    const { path, index } = tree.write(keyIn(input, "key"), bytesIn(input, "value"));
    return { create: tree.files.get(path).created, modify: index };
  },
  "action:kv.delete.v1"(tree, input) {
    const file = tree.files.get(keyIn(input, "key"));
    if (file) tree.remove(file);
    return { existed: file !== undefined, index: tree.index };
  },
};

const OPERATIONS = new Map(Object.entries({ ...ENTRIES, ...BYTES, ...KEYS }));

/** Runs an operation on `tree`, and gives its output and its changes. */
export function run(tree, writer, name, input) {
  const operation = OPERATIONS.get(name);
  // An extension would take `not-found` for an entry that is gone, and the test would pass.
  if (!operation) throw refusal("internal", `${name}: is not in the mock; use MockHost.answer`);
  Object.assign(tree, { writer, changes: [] });
  if (name.startsWith("action:")) tree.index += 1;
  return { output: operation(tree, withoutNulls(input)), changes: tree.changes };
}

/** A test's answer should see the same input, whatever the size of the file. */
export function inlined(tree, operation, input) {
  if (!operation.startsWith("query:") || input.upload?.name === undefined) return input;
  const data_base64 = toBase64(tree.receive(SCRATCH, input));
  return withoutNulls({ ...input, upload: null, data_base64 });
}

function page(tree, { path = "/", after = "", limit = PAGE, recursive }, takes) {
  const [start, length] = [folder(path), bounded("limit", limit, PAGE_MAX)];
  const [entries, folders] = [[], []];
  let last = after;
  for (const below of tree.below(start)) {
    const slash = recursive ? -1 : below.indexOf("/", start.length);
    const next = slash < 0 ? below : below.slice(0, slash + 1);
    if (compare(next, last) <= 0) continue;
    if (entries.length + folders.length === length) return { entries, folders, next: last };
    if (slash >= 0) folders.push(next);
    else entries.push(...[shown(tree.files.get(below))].filter(takes));
    last = next;
  }
  return { entries, folders };
}

function isFound(entry, { text = "", entry_type = entry.entry_type, metadata = {} }) {
  const has = ([namespace, fields]) =>
    isDeepStrictEqual(entry.metadata[namespace], { ...entry.metadata[namespace], ...fields });
  return (
    entry_type === entry.entry_type &&
    Object.entries(metadata).every(has) &&
    hasText([entry.name, entry.path, entry.metadata], text.toLowerCase())
  );
}

function hasText(value, lowercase) {
  if (typeof value === "string") return value.toLowerCase().includes(lowercase);
  return Object.values(value ?? {}).some((inner) => hasText(inner, lowercase));
}

function withoutNulls(fields) {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== null));
}

function keyIn(input, name) {
  const bytes = bytesIn(input, name);
  if (isUtf8(bytes)) return decode(bytes);
  throw refusal("internal", "key: the mock keeps only UTF-8; use MockHost.answer");
}

function item({ path, created, revision, contentType, data }, isKeyOnly) {
  const head = { key: path, create: created, modify: revision };
  // The value of a capsule's key is a sealed record, which the mock does not have.
  if (contentType) return { ...head, capsule_bytes: data.length };
  if (isKeyOnly) return head;
  return isUtf8(data) ? { ...head, value: decode(data) } : { ...head, value_base64: toBase64(data) };
}
