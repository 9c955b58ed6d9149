/**
 * Adds the files that CommonJS projects need to a package. Node can `require` an ES module, so both
 * module systems share one copy of the code, and `instanceof` works across them.
 *
 * @module
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join, posix } from "node:path";
import { build } from "rolldown";

/**
 * Entry points that get a CommonJS build instead. Keyv has one class for each module system, and
 * a caller's types and `instanceof` checks accept only the one that it has loaded.
 */
const DUAL_ENTRIES = ["./keyv"];

const DECLARATION_HEADER = `// @ts-nocheck: with "module": "node16", TypeScript assumes that Node cannot require an ES module.\n`;

/**
 * Writes the files for one entry point, and returns the targets of its `require` condition.
 *
 * @param stem The path of the entry point's ES module from `directory`, without the extension.
 */
export async function writeCommonJs(
  directory: string,
  entry: string,
  stem: string,
): Promise<{ types: string; default: string }> {
  const path = join(directory, stem);
  if (DUAL_ENTRIES.includes(entry)) {
    writeFileSync(`${path}.d.cts`, DECLARATION_HEADER + readFileSync(`${path}.d.ts`, "utf8"));
    await build({
      input: `${path}.js`,
      platform: "node",
      external: (_id, importer) => importer !== undefined,
      makeAbsoluteExternalsRelative: false,
      output: { file: `${path}.cjs`, format: "cjs", comments: false },
    });
  } else {
    const specifier = `"./${posix.basename(stem)}.js"`;
    writeFileSync(`${path}.d.cts`, `${DECLARATION_HEADER}export * from ${specifier};\n`);
    writeFileSync(`${path}.cjs`, `module.exports = require(${specifier});\n`);
  }
  return { types: `${stem}.d.cts`, default: `${stem}.cjs` };
}
