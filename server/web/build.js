// Bundles src/ into dist/, which is committed, so that `cargo build` needs no Node. `--check` only compares.
//
// zlib's output differs between versions and processors, so files are compared, and replaced, by their uncompressed content.

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { basename } from "node:path";
import { fileURLToPath } from "node:url";
import { gunzipSync, gzipSync } from "node:zlib";
import { build } from "esbuild";

const root = fileURLToPath(new URL(".", import.meta.url));

// CodeMirror adds a <style> element to a document, which the content security policy forbids. This makes it use a constructed style
// sheet, as it does in a shadow root.
export const constructedStyleSheets = {
  name: "constructed-style-sheets",
  setup(bundler) {
    bundler.onLoad({ filter: /style-mod\.js$/ }, ({ path }) => {
      const source = readFileSync(path, "utf8");
      const contents = source.replace("!root.head && root.adoptedStyleSheets", "root.adoptedStyleSheets");
      if (contents === source) throw new Error("style-mod has changed: see whether it still adds a <style> element");
      return { contents };
    });
  },
};

/** Returns the bundle as a map from file name to uncompressed content. */
export async function bundle(options = {}) {
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    entryPoints: { console: "src/main.jsx" },
    outdir: "dist",
    write: false,
    bundle: true,
    minify: true,
    format: "esm",
    target: ["chrome116", "firefox124", "safari17.4"],
    jsx: "automatic",
    jsxImportSource: "preact",
    plugins: [constructedStyleSheets],
    metafile: true,
    legalComments: "none",
    ...options,
  });
  const files = outputFiles.map((file) => [`${basename(file.path)}.gz`, Buffer.from(file.contents)]);
  return new Map([...files, ["LICENSES.txt", Buffer.from(licenses(Object.keys(metafile.inputs)))]]);
}

/** Returns the licenses of the packages that `inputs` belong to. */
function licenses(inputs) {
  const packages = new Set(inputs.map((input) => /node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(input)?.[1]).filter(Boolean));
  return [...packages]
    .sort()
    .map((name) => `${name}\n\n${readFileSync(licenseFile(name), "utf8").trim()}\n`)
    .join(`\n${"-".repeat(80)}\n`);
}

function licenseFile(name) {
  const plain = `${root}node_modules/${name}/LICENSE`;
  return existsSync(plain) ? plain : `${plain}.md`;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  for (const [name, content] of await bundle()) {
    const path = `${root}dist/${name}`;
    const [pack, unpack] = name.endsWith(".gz") ? [(bytes) => gzipSync(bytes, { level: 9 }), gunzipSync] : [Buffer.from, Buffer.from];
    if (existsSync(path) && unpack(readFileSync(path)).equals(content)) continue;
    if (process.argv.includes("--check")) {
      console.error(`dist/${name} is not what src/ builds: run "npm run build" in server/web and commit the result`);
      process.exitCode = 1;
    } else {
      writeFileSync(path, pack(content));
      console.log(`dist/${name}: ${content.length} bytes before compression`);
    }
  }
}
