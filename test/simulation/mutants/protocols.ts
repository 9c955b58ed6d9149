/**
 * Mutants that show only on a graph, or with a protocol other than anti-entropy.
 *
 * @module
 */
import { inFile, type Mutant } from "./mutant.ts";

export const PROTOCOL_MUTANTS: readonly Mutant[] = [
  ...inFile(
    "robots/engine/robot.ts",
    [
      {
        name: "graph-neighbor-of-first-robot",
        find: "this.#graph.neighbor(this.#position, index)",
        replace: "this.#graph.neighbor(this.#position === 4 ? 0 : this.#position, index)",
        description: "one robot uses the neighbors of another",
      },
      {
        name: "graph-first-robot-is-silent",
        find: "return this.#graph.degree(this.#position);",
        replace: "return this.#position && this.#graph.degree(this.#position);",
        description: "the first robot of a graph starts no exchanges",
      },
    ],
    { setup: "ring" },
  ),
  ...inFile(
    "robots/protocols/runner.ts",
    [
      {
        name: "protocol-merges-echo",
        find: "    if (sender < 0 ||",
        replace: "    if (sender < 0) robot.merge(message, nowMs, effects);\n    if (sender < 0 ||",
        description: "learns words from an echo without telling the protocol",
      },
      {
        name: "protocol-drops-first-robot",
        find: "if (sender < 0 ||",
        replace: "if (sender <= 0 ||",
        description: "off by one: takes the first robot for a stranger",
      },
    ],
    { setup: "flood" },
  ),
];
