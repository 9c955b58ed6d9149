/**
 * Mutants that show only on a graph, in a stream, or with a protocol other than anti-entropy.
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
        replace: "    if (sender < 0) host.merge(message, nowMs, effects);\n    if (sender < 0 ||",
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
  ...inFile(
    "lab/simulator/population.ts",
    [
      {
        name: "stream-share-not-withheld",
        find: "share.slice(0, this.#publishedCounts.get(index) ?? 0)",
        replace: "share",
        description: "a robot knows its words before they are due",
      },
      {
        name: "stream-restart-loses-published-words",
        find: "share.slice(0, this.#publishedCounts.get(index) ?? 0)",
        replace: "[]",
        description: "a restarted publisher does not reload the words that it has published",
      },
    ],
    { setup: "stream" },
  ),
  {
    name: "stream-publication-not-merged",
    file: "robots/engine/robot.ts",
    find: "    else this.merge(message, nowMs, effects);\n",
    replace: "",
    description: "anti-entropy ignores the words that its robot publishes",
    setup: "stream",
  },
  {
    name: "stream-late-word-never-published",
    file: "lab/simulator/world.ts",
    find: "    this.#startProtocol(robot);\n    this.publishDue(robot);",
    replace: "    this.#startProtocol(robot);",
    description: "a publisher that was down does not catch up when it restarts",
    setup: "stream",
  },
];
