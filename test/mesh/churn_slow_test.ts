/** Tests that replacing nodes does not make a mesh more expensive over time. */
import { expect, test } from "vitest";

import { measureChurn, REPLACEMENTS_PER_HOUR } from "./churn.ts";
import { LONG } from "../support/runs.ts";

const REPLACEMENTS = REPLACEMENTS_PER_HOUR;

/** State that may remain for each generation that wrote, excluding counter contributions. */
const GENERATION_BYTES_MAX = 64;

/** Lower bound on the encoded size of the counter contribution that each generation leaves. */
const CONTRIBUTION_BYTES = 40;

test(
  `work, idle traffic and state stay bounded while ${6 * REPLACEMENTS} nodes are replaced`,
  LONG,
  async () => {
    const [second, last] = await measureChurn(REPLACEMENTS);
    expect(last).toMatchObject({ presenceKeys: 5, starts: 5 + 6 * REPLACEMENTS });
    for (const cost of ["events", "idleBytes", "timers", "peers"] as const)
      expect(last[cost] / second[cost], `growth of ${cost}`).toBeLessThanOrEqual(1.5);
    const growthBytes = (last.stateBytes - second.stateBytes) / (last.starts - second.starts);
    expect(growthBytes).toBeGreaterThan(CONTRIBUTION_BYTES);
    expect(growthBytes).toBeLessThanOrEqual(GENERATION_BYTES_MAX + CONTRIBUTION_BYTES);
  },
);
