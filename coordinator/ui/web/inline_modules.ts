/**
 * Puts the modules of a page into one script that needs no others, without a bundler: whoever has installed
 * hearsay has none. Types are stripped, and each module becomes a function that returns what it exports.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import { stripTypeScriptTypes } from "node:module";
import { dirname, join } from "node:path";

/** An import of a file; packages are not to be had in a page. */
const IMPORT = /^import\s([^;]*?)\sfrom\s+"(\.\.?\/[^"]+)";$/gm;

const EXPORT = /^export (?=(?:async )?(?:function|class|const) (\w+))/gm;

/**
 * The script that calls `start` of the module at `path`.
 *
 * @throws Error when a module is not as simple as that: an import from elsewhere, another kind of export.
 */
export function inlineModules(path: string): string {
  const pieces = new Map<string, string>();
  const main = collect(path, pieces);
  const script = `"use strict";\n{\n${[...pieces.values()].join("\n")}\nvoid ${main}.start(globalThis);\n}\n`;
  if (/<\/script|<!--/i.test(script)) {
    throw new Error(
      `cannot put ${path} into a page because it must not contain the end of a script`,
    );
  }
  return script;
}

/** Adds a module after all that it imports, and returns its name in the script. */
function collect(path: string, pieces: Map<string, string>): string {
  const known = [...pieces.keys()].indexOf(path);
  if (known >= 0) return `module${known}`;
  const plain = stripped(readFileSync(path, "utf8")).replaceAll(
    IMPORT,
    (_, names: string, specifier: string) => {
      const from = collect(join(dirname(path), specifier), pieces);
      return `const ${names.replaceAll(/ as /g, ": ")} = ${from};`;
    },
  );
  const exported = [...plain.matchAll(EXPORT)].map(([, name]) => name);
  const body = plain.replaceAll(EXPORT, "");
  const left = /^(?:import|export)\b.*/m.exec(body)?.[0];
  if (left !== undefined) {
    throw new Error(`cannot put ${path} into a page because all must be in one script: ${left}`);
  }
  // Without the comment at the top, and the blanks that types leave behind.
  const code = body.replace(/^\/\*\*[^]*?\*\/\n/, "").replaceAll(/[ \t]+$/gm, "");
  const name = `module${pieces.size}`;
  pieces.set(
    path,
    `const ${name} = (() => {\n${code.replaceAll(/\n{2,}/g, "\n").trim()}\nreturn { ${exported.join(", ")} };\n})();`,
  );
  return name;
}

/** Suppresses Node's warning that this is experimental. */
function stripped(source: string): string {
  const emitWarning = process.emitWarning.bind(process);
  process.emitWarning = () => {};
  try {
    return stripTypeScriptTypes(source);
  } finally {
    process.emitWarning = emitWarning;
  }
}
