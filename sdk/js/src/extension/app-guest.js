// The exports of an extension whose manifest has `[http]`. Imported inside a component only.

import { clientOf, exported as exportsOfExtension, failure } from "./guest.js";
import { headerList, serve } from "./serve.js";

/** Called once, in the build. */
export function exported(kind) {
  const onRequest = (config, request) => {
    try {
      const { status, headers, body } = serve(kind, clientOf(config), request);
      return { status, headers: headerList(headers), body };
    } catch (error) {
      throw failure(error);
    }
  };
  return { ...exportsOfExtension(kind), requests: { onRequest } };
}
