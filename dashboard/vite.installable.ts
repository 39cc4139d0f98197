// Adds the service worker and the web manifest to the build. Both need the hashed names of other files.

import type { Plugin } from "vite";

const WORKER = "sw.js";
const MANIFEST = "manifest.webmanifest";

export function installable(): Plugin {
  return {
    name: "installable",
    apply: "build",
    // By then, the bundle has all its files.
    enforce: "post",
    buildStart() {
      this.emitFile({ type: "chunk", id: "worker/sw.ts", fileName: WORKER });
    },
    transformIndexHtml: () => [
      { tag: "link", attrs: { rel: "manifest", href: `/${MANIFEST}` }, injectTo: "head" },
    ],
    generateBundle: {
      order: "post",
      handler(_, bundle) {
        const assets = Object.keys(bundle)
          .filter((name) => name.startsWith("assets/"))
          .map((name) => `/${name}`)
          .sort();
        const named = (pattern: RegExp) =>
          assets.find((path) => pattern.test(path)) ?? this.error(`no asset matches ${pattern}`);
        const worker = bundle[WORKER];
        if (worker?.type !== "chunk") return this.error("the service worker was not built");
        const page = { script: named(/\/index-.*\.js$/), assets };
        worker.code = `const PAGE = ${JSON.stringify(page)};\n${worker.code}`;
        const source = manifest(named(/\/icon-.*\.svg$/), named(/\/icon-.*\.png$/));
        this.emitFile({ type: "asset", fileName: MANIFEST, source });
      },
    },
  };
}

function manifest(svg: string, png: string): string {
  return JSON.stringify({
    name: "Althing",
    start_url: "/",
    // Keeps the back button. An iPhone may open a standalone app anyway, with its own storage: a code signs that in.
    display: "minimal-ui",
    theme_color: "#2f6b4f",
    icons: [
      { src: svg, type: "image/svg+xml", sizes: "any" },
      { src: png, type: "image/png", sizes: "192x192" },
    ],
  });
}
