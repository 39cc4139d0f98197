// Makes `Date` honour the `timeZone` option, which QuickJS silently ignores.

import { formatInZone, METHODS } from "../time/format.js";

for (const method of Object.keys(METHODS)) {
  const builtIn = Date.prototype[method];
  Date.prototype[method] = function (locales, options) {
    if (options?.timeZone === undefined || Number.isNaN(this.getTime())) return builtIn.call(this);
    return formatInZone(this, method, locales, options);
  };
}
