/**
 * Maps source modules to the package entry points that export them.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import { join, posix } from "node:path";

export const ROOT: string = join(import.meta.dirname, "..");

/** The fields of package.json that the tools read. */
interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly exports: Readonly<Record<string, { readonly "hearsay-source": string }>>;
}

export const MANIFEST: Manifest = JSON.parse(read("package.json")) as Manifest;

/** Source module by entry point, for example `./robots/mod.ts` for `.`. */
export const ENTRY_SOURCES: Readonly<Record<string, string>> = Object.fromEntries(
  Object.entries(MANIFEST.exports).map(([entry, targets]) => [entry, targets["hearsay-source"]]),
);

/** Matches the specifiers of re-exports, and of imports in doc comment examples. */
const FROM = /(?<=^(?:export|\}| *\*) .*from )"(\.[^"]+)"/gm;

/** Public import name, such as `hearsay/node`, by module path. */
const NAMES = new Map<string, string>();

for (const [entry, path] of Object.entries(ENTRY_SOURCES)) {
  const module = posix.normalize(path);
  const name = posix.join(MANIFEST.name, entry);
  const exported = [...read(module).matchAll(FROM)].map(([, from]) => targetOf(module, from!));
  for (const each of [module, ...exported]) if (!NAMES.has(each)) NAMES.set(each, name);
}

/** Modules that are exported through an entry point. */
export const PUBLIC_MODULES: readonly string[] = [...NAMES.keys()];

/** Rewrites relative imports in the doc comment examples of `module` to public import names. */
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
