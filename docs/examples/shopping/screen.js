import { BadRequest, Response } from "althing/extension";
import { LIST, readItems } from "./list.js";

const NAME_LENGTH_MAX = 100;

/**
 * @param {import("althing/extension").Client} client
 * @param {import("althing/extension").Request} request
 */
export function respond(client, request) {
  const { method, path, visitor } = request;
  const id = path.match(/^\/items\/(.+)$/)?.[1];
  if (method === "PUT" && id) {
    const name = request.text().trim();
    if (name === "" || name.length > NAME_LENGTH_MAX) {
      throw new BadRequest(`An item needs a name of 1 to ${NAME_LENGTH_MAX} characters.`);
    }
    const value = JSON.stringify({ name, by: visitor });
    client.call("action:kv.put.v1", { key: LIST + id, value });
  } else if (method === "DELETE" && id) {
    client.call("action:kv.delete.v1", { key: LIST + id });
  } else if (method !== "GET" || path !== "/items") {
    return Response.text("Not found", { status: 404 });
  }
  return Response.json({ visitor, items: readItems(client) });
}
