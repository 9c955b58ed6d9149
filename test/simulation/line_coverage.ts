/**
 * Converts V8 block coverage to line coverage. As in Istanbul, a line is executable if a statement
 * starts on it, and covered if one of those statements ran. Comments, types, imports, signatures and
 * closing braces do not count.
 *
 * @module
 */
import type { Profiler } from "node:inspector";
import { parseAst } from "rolldown/parseAst";

/** One-based line numbers. */
export interface LineCoverage {
  readonly covered: readonly number[];
  readonly missed: readonly number[];
}

const STATEMENT_TYPES = /^(?!Block|Empty)\w+Statement$|^VariableDeclaration$/;

/**
 * Classifies the executable lines of a TypeScript file. Node replaces types with whitespace, so V8's
 * offsets match the source.
 *
 * @param ranges The ranges of all functions in the file. Empty if the file was never loaded.
 */
export function lineCoverage(
  source: string,
  ranges: readonly Profiler.CoverageRange[],
): LineCoverage {
  const innermostFirst = ranges.toSorted(
    (a, b) => b.startOffset - a.startOffset || a.endOffset - b.endOffset,
  );
  const executable = new Set<number>();
  const covered = new Set<number>();
  for (const offset of statementOffsets(parseAst(source, { lang: "ts" }))) {
    const line = source.slice(0, offset).split("\n").length;
    const range = innermostFirst.find(
      (each) => each.startOffset <= offset && offset < each.endOffset,
    );
    executable.add(line);
    if (range !== undefined && range.count > 0) covered.add(line);
  }
  return { covered: [...covered], missed: [...executable].filter((line) => !covered.has(line)) };
}

/** Yields the start of each statement, and of each expression that is an arrow function's body. */
function* statementOffsets(node: unknown): Generator<number, void> {
  if (typeof node !== "object" || node === null) return;
  const { type = "", start, expression, body } = node as SyntaxNode;
  if (STATEMENT_TYPES.test(type)) yield start;
  if (type === "ArrowFunctionExpression" && expression === true) yield body!.start;
  for (const child of Object.values(node)) yield* statementOffsets(child);
}

interface SyntaxNode {
  readonly type?: string;
  readonly start: number;
  readonly expression?: unknown;
  readonly body?: SyntaxNode;
}
