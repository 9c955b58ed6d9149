/**
 * A sample run configuration for tests.
 *
 * @module
 */
import { ownRelease } from "../../coordinator/host/release.ts";
import type { RunConfig } from "../../robots/redis/run_config.ts";
import { DEFAULT_PROTOCOL } from "../../robots/protocols/choice.ts";
import { plainSettings } from "../../robots/settings.ts";

export const RUN_CONFIG: RunConfig = {
  ...ownRelease(),
  ...plainSettings({ seed: "7", robots: 2 }, "real"),
  timeoutMs: 60_000,
  protocol: DEFAULT_PROTOCOL,
  secret: { wordCount: 3, bytes: 9, sha256: "ab" },
};
