// Runs `onRequest`, in a component and in the mock alike.

import { finished } from "../hooks.js";
import { BadRequest, Request } from "./request.js";
import { Response } from "./response.js";

/** Answers the world's record `request` with a fresh instance, whose `init` does not run. */
export function serve(kind, client, request) {
  const extension = finished("constructor", () => new kind(client));
  let response;
  try {
    response = finished("onRequest", () => extension.onRequest(new Request(request)));
  } catch (error) {
    if (error instanceof BadRequest) return Response.text(error.message, { status: 400 });
    throw error;
  }
  if (response === undefined) return Response.text("Not found", { status: 404 });
  if (response instanceof Response) return response;
  throw new TypeError('onRequest must return a Response from "althing/extension", or nothing');
}

/** Converts an object of headers to the world's list. An array stands for a repeated header. */
export function headerList(headers) {
  return Object.entries(headers).flatMap(([name, values]) =>
    [values].flat().map((value) => ({ name, value: String(value) })),
  );
}
