/**
 * Generates proto/gen from the .proto files. With `--check`, only verifies that it is up to date.
 *
 * @module
 */
import { spawnSync } from "node:child_process";
import { mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const root = join(import.meta.dirname, "..");

/**
 * The .proto files of each generated module. Events are separate because the mesh needs only them,
 * and a bundler cannot remove the unused messages of a module.
 */
const MODULES = { hearsay: ["envelope", "secret", "chat"], events: ["events"] };
const outputs = Object.keys(MODULES).flatMap((name) => [`${name}.js`, `${name}.d.ts`]);

function generate(directory: string): void {
  for (const [name, files] of Object.entries(MODULES)) generateModule(directory, name, files);
}

/**
 * Generates a static ES module and its types. All integers in the schemas are 32-bit, so the module
 * does without `Long`, the 64-bit integer type of protobufjs.
 */
function generateModule(directory: string, name: string, files: readonly string[]): void {
  const code = join(directory, `${name}.js`);
  const types = join(directory, `${name}.d.ts`);
  const sources = files.map((file) => join("proto", `${file}.proto`));
  const omitted = ["create", "convert", "verify", "delimited", "typeurl", "service", "beautify"];
  // Modules with the same root would overwrite each other's messages.
  const flags = ["-t", "static-module", "-w", "esm", "--es6", "--force-number", "--root", name];
  run("pbjs", [...flags, ...omitted.map((part) => `--no-${part}`), "-o", code, ...sources]);
  const runtime = "\\$protobuf=protobufjs/minimal.js";
  run("pbts", ["--no-comments", "--import", runtime, "-o", types, code]);
  // pbts always imports Long, which is not one of this package's dependencies.
  writeFileSync(types, readFileSync(types, "utf8").replace(/^import Long .*\n/m, ""));
}

function run(tool: string, args: readonly string[]): void {
  const path = join(root, "node_modules", "protobufjs-cli", "bin", tool);
  const result = spawnSync(process.execPath, [path, ...args], { cwd: root, stdio: "inherit" });
  if (result.status !== 0) throw new Error(`${tool} exited with ${result.status ?? result.signal}`);
}

if (process.argv.includes("--check")) {
  using temporary = mkdtempDisposableSync(join(tmpdir(), "hearsay-proto-"));
  const directory = temporary.path;
  generate(directory);
  const stale = outputs.filter(
    (file) =>
      !readFileSync(join(directory, file)).equals(readFileSync(join(root, "proto", "gen", file))),
  );
  if (stale.length > 0) {
    console.error(`proto/gen is out of date (${stale.join(", ")}): run npm run proto`);
    process.exitCode = 1;
  }
} else {
  generate(join(root, "proto", "gen"));
}
