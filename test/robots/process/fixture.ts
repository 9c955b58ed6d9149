/**
 * The components of a robot process, for tests that run them in virtual time against a real Redis.
 *
 * @module
 */
import { vi } from "vitest";

import type { EventKind, HearsayEvent } from "../../../lib/events.ts";
import type { Rule } from "../../../lib/faults/plan.ts";
import { robotId } from "../../../lib/ids.ts";
import { monotonicNowMs } from "../../../lib/platform/clock.ts";
import { makeLogger } from "../../../lib/platform/logger.ts";
import { encodeMessage } from "../../../robots/engine/envelope.ts";
import { activatePlan } from "../../../robots/process/active_fault_plan.ts";
import { EventReporter } from "../../../robots/process/event_reporter.ts";
import { GroupNetwork } from "../../../robots/process/group_network.ts";
import type { RunConfig } from "../../../robots/redis/run_config.ts";
import { secretCodec } from "../../../robots/secret/codec.ts";
import type { SecretUpdate } from "../../../robots/secret/secret_replica.ts";
import { makeRun, message, r2, WORDS } from "../../cli/fixture.ts";
import { openRedis } from "../../support/redis.ts";
import { useVirtualTime } from "../../support/virtual_time.ts";
import { RunCrashes } from "../../../robots/redis/run_crashes.ts";

export const ALL_WORDS = WORDS.map((value, index) => ({ index, value }));

/** An update that contradicts the share of r1. */
export const FORGED_WORDS = [{ index: 0, value: Buffer.from("forged") }];

/** The size of a secret that needs flow control. */
export const LARGE_SECRET = { wordCount: WORDS.length, bytes: 1e6, sha256: "ab" };

/** Encodes a message from r2. */
export function encoded(update: SecretUpdate): Uint8Array {
  return encodeMessage(message(r2, update), secretCodec(WORDS.length));
}

/** Creates a run of four robots with two words each, and the context of one of its processes. */
export async function makeProcess(name = "r1", config: Partial<RunConfig> = {}, generation = 1) {
  const { store } = await makeRun({ robots: 4, config });
  const blocking = await openRedis();
  useVirtualTime();
  const run = { ...(await store.describe())!, startedAtMs: monotonicNowMs() };
  const group = robotId(name);
  const reporter = new EventReporter(store, group, generation, "here");
  const logs: { event: string }[] = [];
  const logger = makeLogger("warn", {}, { write: (line) => void logs.push(JSON.parse(line)) });
  const crashes = new RunCrashes(run.config);
  const context = { store, run, group, generation, crashes, reporter, logger };
  const network = new GroupNetwork(context, blocking);
  const history: HearsayEvent[] = [];
  const events = (kind: EventKind): HearsayEvent[] => {
    history.push(...reporter.drain());
    return history.filter((event) => event.kind === kind);
  };
  return {
    store,
    blocking,
    context,
    network,
    logs,
    events,
    count: (kind: EventKind) => events(kind).reduce((sum, event) => sum + event.count!, 0),
    faultsOf: async (...rules: Rule[]) => (await activatePlan("1", { rules }, context)).faults,
  };
}

/** Disconnects the robots from their inbox, so that the test decides what they receive. */
export function interceptNetwork(network: GroupNetwork) {
  const sent: { from: string; to: string; hasRequest: boolean }[] = [];
  const start = vi.spyOn(network, "start").mockReturnValue();
  vi.spyOn(network, "send").mockImplementation((to, _, { from, request }) => {
    sent.push({ from, to, hasRequest: request !== undefined });
  });
  return {
    sent,
    deliver: (to: string, update: SecretUpdate) =>
      start.mock.lastCall![0](robotId(to), encoded(update), "1-0"),
  };
}
