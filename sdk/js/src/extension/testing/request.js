// Builds a request as a node would pass it.

import { bytesOf } from "../../utf8.js";
import { headerList } from "../serve.js";

export function requestOf(method, target, { visitor = "owner", hook, headers = {}, ...content }) {
  const { body, type } = encodeBody(content);
  const list = headerList(headers).filter(({ name }) => !/^althing-/i.test(name));
  if (type) list.push({ name: "content-type", value: type });
  if (hook === undefined) list.push({ name: "althing-visitor", value: encodeURI(visitor) });
  else list.push({ name: "althing-hook", value: encodeURI(hook) });
  return { method, target, headers: list, body: bytesOf(body) };
}

function encodeBody({ body = "", json, form }) {
  if (json !== undefined) return { body: JSON.stringify(json), type: "application/json" };
  if (form === undefined) return { body };
  return { body: String(new URLSearchParams(form)), type: "application/x-www-form-urlencoded" };
}
