/**
 * The entries of the package, and by which of them other programs reach a module.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import { join, posix } from "node:path";

export const ROOT: string = join(import.meta.dirname, "..");

/** What users need to know of package.json. */
export interface Manifest {
  readonly name: string;
  readonly version: string;
  /** The module of each entry, such as `./robots/mod.ts` of `.`. */
  readonly exports: Readonly<Record<string, string>>;
  readonly dependencies: Readonly<Record<string, string>>;
  readonly [field: string]: unknown;
}

export const MANIFEST: Manifest = JSON.parse(read("package.json")) as Manifest;

/** Imports and exports; those of examples stand behind an asterisk. */
const FROM = /(?<=^(?:export|\}| *\*) .*from )"(\.[^"]+)"/gm;

/** `hearsay/node` and the like, by module. */
const NAMES = new Map<string, string>();

for (const [entry, path] of Object.entries(MANIFEST.exports)) {
  const module = posix.normalize(path);
  const name = posix.join(MANIFEST.name, entry);
  const exported = [...read(module).matchAll(FROM)].map(([, from]) => targetOf(module, from!));
  for (const each of [module, ...exported]) if (!NAMES.has(each)) NAMES.set(each, name);
}

/** The modules whose names other programs can import. */
export const PUBLIC_MODULES: readonly string[] = [...NAMES.keys()];

/** Lets the examples in doc comments of `module` import as other programs do. */
export function withPublicImports(module: string, source: string): string {
  return source.replaceAll(/^ *\* .*$/gm, (line) =>
    line.replace(FROM, (specifier, from: string) => {
      const name = NAMES.get(targetOf(module, from));
      return name === undefined ? specifier : JSON.stringify(name);
    }),
  );
}

function targetOf(module: string, specifier: string): string {
  return posix.join(posix.dirname(module), specifier);
}

function read(path: string): string {
  return readFileSync(join(ROOT, path), "utf8");
}
