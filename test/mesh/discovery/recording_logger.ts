/**
 * A pino logger that keeps its lines in memory.
 *
 * @module
 */
import type { MeshLogger } from "../../../mesh/mod.ts";
import { makeLogger } from "../../../lib/platform/logger.ts";

type Line = Readonly<Record<string, unknown>>;

export function recordingLogger(): { logger: MeshLogger; linesOf: (event: string) => Line[] } {
  const lines: Line[] = [];
  return {
    logger: makeLogger("info", {}, { write: (line) => void lines.push(JSON.parse(line) as Line) }),
    linesOf: (name) => lines.filter(({ event }) => event === name),
  };
}
