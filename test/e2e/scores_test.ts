/** Tests the documented commands of the scores server and its compatibility with the reference server. */
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";

import { eventually } from "../support/eventually.ts";
import { blocksOf, sectionOf } from "../support/markdown.ts";
import { freePorts } from "../support/free_ports.ts";
import { startScores } from "../support/scores_nodes.ts";

const PAGE = readFileSync(join(import.meta.dirname, "../../docs/mesh/examples.md"), "utf8");
const SECTION = sectionOf(PAGE, "Scores server");
const LINES = blocksOf(SECTION, ["sh"]).join("").replaceAll("\\\n", "").trim().split("\n");

/** Returns a function that replaces ports 8081 to 8083 with `ports`. */
function createPortReplacer(ports: readonly number[]): (text: string) => string {
  return (text) => text.replaceAll(/808([123])/g, (_, i) => `${ports[i - 1]}`);
}

/** Runs a shell command and returns its stdout. */
async function runShell(line: string): Promise<string> {
  return (await promisify(execFile)("sh", ["-c", line])).stdout;
}

test("three nodes converge when the documented commands are run verbatim", async () => {
  const ports = await freePorts(3);
  const withPorts = createPortReplacer(ports);
  const starts = LINES.filter((line) => line.startsWith("npx hearsay scores --id"));
  expect(starts).toHaveLength(3);
  await Promise.all(starts.map((line) => startScores(withPorts(line).split(" ").slice(3))));

  const curls = LINES.filter((line) => line.startsWith("curl"));
  const [update, state, encoded, gossip] = curls.map(withPorts);
  const alice = await runShell(update!);
  expect(alice).toMatch(/^\{"alice":\{"score":100,"timestamp":\d{19}\}\}\n$/);
  await eventually(async () => (await runShell(state!)) === alice);

  expect(await runShell(gossip!)).toBe("{}\n");
  const [, others] = /-d '(\{.*)\}'$/.exec(gossip!)!;
  const all = `${alice.trim().slice(0, -1)},${others!.slice(1)}}\n`;
  for (const port of ports)
    await eventually(async () => (await runShell(`curl -s localhost:${port}/state`)) === all);
  expect(await runShell(encoded!)).toMatch(/^\{"José":\{"score":100,/);
});

test("matches the responses recorded from the reference server", async () => {
  const withPorts = createPortReplacer(await freePorts(3));
  const session = readFileSync(join(import.meta.dirname, "scores_session.txt"), "utf8");
  for (const step of session.split("$ ").slice(1)) {
    const end = step.indexOf("\n");
    const line = withPorts(step.slice(0, end));
    const expected = step.slice(end + 1);
    if (line.startsWith("gossiper")) {
      await startScores(line.split(" ").slice(1));
      continue;
    }
    const query = async (): Promise<string> => (await runShell(line)).replaceAll(/\d{19}/g, "TIME");
    await eventually(async () => (await query()) === expected);
    expect(await query()).toBe(expected);
  }
});
