/**
 * Bundles the modules of the mesh into a few chunks, because Node takes longer to locate
 * and link that many small files than to run them.
 *
 * Each bundled module is replaced by a file that re-exports from its chunk. The rest of the package
 * imports those files, so every class exists once and `instanceof` works across entry points.
 *
 * @module
 */
import { copyFileSync } from "node:fs";
import { join, relative, sep } from "node:path";
import { build, type InputOptions } from "rolldown";
import { dts } from "rolldown-plugin-dts";
import { ENTRY_SOURCES, ROOT } from "./entries.ts";

/** Dependencies that are included in the chunks, with their licenses. */
const INLINED_PACKAGES = ["protobufjs", "pure-rand"];

/** Matches the project's own modules, by their path from the root. */
const SOURCE_PATH = /^(mesh|lib|proto)\b/;

/** The checkers share this module with the mesh, and must not load the mesh's chunk for it. */
const BINARY_SEARCH = join(ROOT, "lib/binary_search.ts");

const INPUT_OPTIONS: InputOptions = {
  cwd: ROOT,
  platform: "node",
  // protobufjs loads these modules for 64-bit integers and RPC services, which no format has.
  resolve: {
    alias: { long: false, "./rpc": false, "./aspromise": false, "./eventemitter": false },
  },
};

/**
 * Writes the bundle under `outRoot`, in the layout of the source tree. The code is not minified,
 * so that stack traces are readable.
 */
export async function bundleMesh(outRoot: string): Promise<void> {
  const [mesh, crdt, node] = await Promise.all([
    modulesOf("."),
    modulesOf("./crdt"),
    modulesOf("./node"),
  ]);
  // A module goes into the first chunk that matches, so `hearsay/crdt` and `hearsay/node` load no
  // more code than they import.
  const groups = [
    {
      name: "common",
      test: (path: string) => (crdt.has(path) && node.has(path)) || path === BINARY_SEARCH,
    },
    { name: "crdt", test: (path: string) => crdt.has(path) },
    { name: "node", test: (path: string) => node.has(path) },
    { name: "mesh" },
  ];
  const sources = [...mesh].filter((path) => SOURCE_PATH.test(relative(ROOT, path)));
  await build({
    ...INPUT_OPTIONS,
    input: Object.fromEntries(sources.map((path) => [outputName(path), path])),
    preserveEntrySignatures: "strict",
    output: {
      dir: outRoot,
      entryFileNames: "[name]",
      chunkFileNames: "chunks/[name].js",
      codeSplitting: { groups },
      minifyInternalExports: false,
      comments: false,
    },
  });
  copyLicenses(join(outRoot, "chunks"));
}

/**
 * Writes mod.js, http.js and their types for the `hearsay-mesh` package. Their common code goes into
 * a third file, so that every class exists once.
 *
 * @param compiledRoot The directory that contains the compiler's declaration files.
 */
export async function bundleMeshAlone(compiledRoot: string, dir: string): Promise<void> {
  const input = { mod: sourceOf("."), http: sourceOf("./http") };
  const typesOf = (source: string): string =>
    join(compiledRoot, outputName(source).replace(/js$/, "d.ts"));
  await build({
    ...INPUT_OPTIONS,
    input,
    output: {
      dir,
      codeSplitting: { groups: [{ name: "common", minShareCount: 2 }] },
      chunkFileNames: "[name].js",
      minifyInternalExports: false,
      comments: false,
    },
  });
  await build({
    input: { "mod.d": typesOf(input.mod), "http.d": typesOf(input.http) },
    platform: "node",
    plugins: dts({ dtsOnly: true, generator: "oxc" }),
    output: { dir },
  });
  copyLicenses(dir);
}

function copyLicenses(directory: string): void {
  for (const name of INLINED_PACKAGES)
    copyFileSync(join(ROOT, "node_modules", name, "LICENSE"), join(directory, `${name}.LICENSE`));
}

/** Returns the paths of the modules that an entry point loads. */
async function modulesOf(entry: string): Promise<Set<string>> {
  const paths: string[] = [];
  await build({
    ...INPUT_OPTIONS,
    input: sourceOf(entry),
    plugins: [{ name: "list-modules", moduleParsed: ({ id }) => void paths.push(id) }],
    write: false,
  });
  return new Set(paths.sort());
}

function sourceOf(entry: string): string {
  return join(ROOT, ENTRY_SOURCES[entry]!);
}

function outputName(path: string): string {
  return relative(ROOT, path).replaceAll(sep, "/").replace(/\.ts$/, ".js");
}
