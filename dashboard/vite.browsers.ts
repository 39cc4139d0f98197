// The oldest browsers that the page supports. `tests/browsers.test.ts` holds the code and the manual to them.

import type { Plugin } from "vite";

export const OLDEST = { safari: "15.4", chrome: "100", firefox: "115" };
export const OLDEST_IN_WORDS = `Safari ${OLDEST.safari}, Chrome ${OLDEST.chrome} or Firefox ${OLDEST.firefox}`;

/** The build rewrites newer syntax for these, in scripts and in styles. */
export const TARGETS = Object.entries({ ...OLDEST, ios: OLDEST.safari }).map(
  ([browser, version]) => browser + version,
);

/** A method of `AbortSignal` that came with exactly the oldest Safari and Chrome, which go by too many names to ask. */
export const TELLTALE = "throwIfAborted";

// A script of its own in ES5, since an old browser may not even parse the page. Without #page, the page does not start.
const CHECK = `(function () {
  var firefox = /Firefox\\/(\\d+)/.exec(navigator.userAgent);
  var isOldFirefox = firefox && Number(firefox[1]) < ${OLDEST.firefox};
  if (window.AbortSignal && AbortSignal.prototype.${TELLTALE} && !isOldFirefox) return;
  var main = document.createElement("main");
  main.className = "sign-in";
  main.appendChild(document.createElement("h1")).textContent = "This browser is too old";
  main.appendChild(document.createElement("p")).textContent =
    "The page needs at least ${OLDEST_IN_WORDS}. Update the browser, or on an iPhone or iPad the system.";
  document.body.replaceChild(main, document.getElementById("page"));
})();
`;

/** Tells an older browser that it is too old. */
export function tellOldBrowsers(): Plugin {
  return {
    name: "tell-old-browsers",
    apply: "build",
    buildStart() {
      this.emitFile({ type: "asset", name: "too-old.js", source: CHECK });
    },
    transformIndexHtml(_, { bundle = {} }) {
      const file = Object.keys(bundle).find((name) => name.startsWith("assets/too-old-"));
      if (file === undefined) throw new Error("the check for old browsers was not built");
      return [{ tag: "script", attrs: { src: `/${file}` }, injectTo: "body" }];
    },
  };
}
