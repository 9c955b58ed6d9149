/** Tests the datagram protocol in the simulator, with crashes, pauses and restarts. */
import assert from "node:assert/strict";
import { expect, test } from "vitest";
import { simulate, type Simulation } from "../../../../workbench/programs/mod.ts";
import { familyOf, isOutageRule, type Rule, RULE_KINDS } from "../../../../lib/faults/plan.ts";
import { FIRST_SEED, runs } from "../../../support/runs.ts";

const FAULTS_MS = 1500;

/** Time after the faults by which all retransmissions have finished. */
const DELIVERY_MS = 10_000;

/** All kinds but clock faults, because transports require a monotonic clock. */
const KINDS = RULE_KINDS.filter(
  (kind) => ["message", "partition"].includes(familyOf(kind)!) || isOutageRule({ kind } as Rule),
);

/** What one process of endpoint_program.ts has printed. */
class Generation {
  readonly received = new Set<string>();
  /** Each message with the process that its recipient was running when it was sent. */
  readonly sent: { readonly text: string; readonly to: Generation | undefined }[] = [];
  /** Number of messages reported as lost because their recipient crashed. */
  lostCount = 0;
}

async function checkDelivery(sim: Simulation): Promise<void> {
  const names = ["a", "b", "c", "d", "e"].slice(0, 2 + (Number(sim.seed) % 4));
  const hasSent = sim.sometimes("a surviving node sent messages");
  const latest = new Map<string, Generation>();
  const onOutput = (name: string, line: string): void => {
    const [event, text = "", to = ""] = line.split(" ");
    if (event === "started") {
      if (latest.has(name)) sim.count("restarts");
      latest.set(name, new Generation());
    }
    const generation = latest.get(name)!;
    if (event === "sent") generation.sent.push({ text, to: latest.get(to) });
    if (event === "lost") generation.lostCount += Number(text);
    if (event !== "received") return;
    assert.ok(!generation.received.has(text), `${name} received ${text} twice`);
    generation.received.add(text);
  };
  await Promise.all(
    names.map((name) =>
      sim.host(name, "./endpoint_program.ts", {
        args: [String(Date.now() + FAULTS_MS), ...names.filter((other) => other !== name)],
        onOutput: (line) => onOutput(name, line),
      }),
    ),
  );
  const kinds = KINDS.filter(
    (kind) => names.length > 2 || !["bridge", "majorities-ring"].includes(kind),
  );
  await sim.injectFaults({ durationMs: FAULTS_MS, kinds });
  await sim.sleep(DELIVERY_MS);
  const surviving = [...latest.values()];
  for (const { sent, lostCount } of surviving) {
    const missing = sent.filter(
      ({ to, text }) => to && surviving.includes(to) && !to.received.has(text),
    );
    assert.ok(
      missing.length <= lostCount,
      `neither arrived nor reported lost: ${missing[0]?.text}`,
    );
    hasSent(sent.length > 0);
    sim.count("messages", sent.length);
  }
}

test("each message is delivered once or reported as lost, unless its sender or receiver crashes", async () => {
  const { counters } = await simulate({ seed: FIRST_SEED, seeds: runs(30, 5000) }, checkDelivery);
  expect(counters["restarts"]).toBeGreaterThan(10);
  expect(counters["messages"]).toBeGreaterThan(100);
});
