/**
 * Extracts TypeScript `@example` blocks from doc comments.
 *
 * @module
 */
import { dirname, resolve } from "node:path";
import { pathToFileURL } from "node:url";

/**
 * A code example extracted from a doc comment. Its imports are absolute, so it can run from any
 * directory.
 */
export interface Example {
  /** Line number of the `@example` tag. */
  readonly line: number;
  readonly code: string;
  /** Expected output, taken from the comments after each `console.log(…);`. */
  readonly prints: string;
}

/** Returns the examples in a file, with relative imports made absolute. */
export function examplesOf(path: string, source: string): Example[] {
  const found: Example[] = [];
  for (const comment of source.matchAll(/\/\*\*[^]*?\*\//g)) {
    for (const block of comment[0].matchAll(/@example[^]*?```ts\n([^]*?)```/g)) {
      const code = block[1]!.replaceAll(/^ *\* ?/gm, "");
      const line = source.slice(0, comment.index + block.index).split("\n").length;
      found.push({ line, code: resolveImports(code, path), prints: expectedOutputOf(code) });
    }
  }
  return found;
}

/** Returns the expected output of `code`, taken from the comments after each `console.log(…);`. */
export function expectedOutputOf(code: string): string {
  const matches = [...code.matchAll(/console\.log\(.*\);((?:\s*\/\/ .*)+)/g)];
  return matches.map(([, text]) => text!.replaceAll(/\s*\/\/ /g, " ")).join(" ");
}

/** Normalizes whitespace and quote style for comparing output. */
export function normalizeOutput(text: string): string {
  return text.replaceAll(/\s+/g, " ").replaceAll("'", '"').trim();
}

function resolveImports(code: string, path: string): string {
  return code.replaceAll(/(from |import )"(\.[^"]+)"/g, (_, word: string, target: string) => {
    const url = pathToFileURL(resolve(dirname(path), target));
    return `${word}${JSON.stringify(url.href)}`;
  });
}
