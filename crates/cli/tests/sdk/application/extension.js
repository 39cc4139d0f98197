import { Extension, Response } from "althing/extension";

const VERSION = 1;

export default class Board extends Extension {
  onRequest({ path, query }) {
    const headers = { "content-disposition": 'attachment; filename="Übersicht.jpg"' };
    return path === "/download" ? Response.file(query.get("path"), { headers }) : Response.json(VERSION);
  }
}
