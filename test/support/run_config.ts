/**
 * A sample run configuration for tests.
 *
 * @module
 */
import type { RunConfig } from "../../robots/redis/run_config.ts";
import { DEFAULT_PROTOCOL } from "../../robots/protocols/choice.ts";

export const RUN_CONFIG: RunConfig = {
  version: "0.1.0",
  seed: "7",
  robots: 2,
  copies: 2,
  gossipMs: 100,
  quietMs: 1000,
  timeoutMs: 60_000,
  inboxMax: 1024,
  protocol: DEFAULT_PROTOCOL,
  ticks: "bullmq",
  secret: { wordCount: 3, bytes: 9, sha256: "ab" },
};
