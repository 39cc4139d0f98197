// Preloaded into `node build.js APP_DIR WIT_DIR TOOLS OUT_DIR`. Lists the files that esbuild loads in `OUT_DIR/trace`.

const { appendFileSync, realpathSync } = require("node:fs");
const { createRequire } = require("node:module");
const { join } = require("node:path");

const [tools, out] = process.argv.slice(-2);
const requireTool = createRequire(join(realpathSync(tools), "none.js"));
const esbuild = requireTool("esbuild");

// Unlike esbuild's metafile, a plugin also sees the files of a build that fails.
const tracer = {
  name: "trace",
  setup(build) {
    build.onLoad({ filter: /./, namespace: "file" }, ({ path }) => {
      appendFileSync(join(out, "trace"), `${path}\n`);
    });
  },
};

require.cache[requireTool.resolve("esbuild")].exports = {
  ...esbuild,
  build: (options) => esbuild.build({ ...options, plugins: [tracer, ...(options.plugins ?? [])] }),
};
