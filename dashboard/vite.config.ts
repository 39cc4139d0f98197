import { defineConfig } from "vite";
import { TARGETS, tellOldBrowsers } from "./vite.browsers.ts";
import { installable } from "./vite.installable.ts";

// The node that `npm run dev` takes its answers from.
const node = process.env.ALTHING_URL ?? "http://127.0.0.1:3000";

export default defineConfig({
  plugins: [tellOldBrowsers(), installable()],
  oxc: { jsx: { runtime: "automatic", importSource: "preact" } },
  build: {
    target: TARGETS,
    // The page's content security policy allows no inline script and no data in place of a file.
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
  },
  server: {
    // The node refuses the origin of any page but its own.
    proxy: { "/v1": { target: node, headers: { origin: node }, changeOrigin: true } },
  },
});
