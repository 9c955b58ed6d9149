/** Tests the naming of node generations (one per process start). */
import * as fc from "fast-check";
import { expect, test } from "vitest";

import { generationName, nodeOf } from "../../lib/generation_name.ts";

test("generation names contain the node ID and sort by generation", async () => {
  const ids = fc.stringMatching(/^[a-z0-9._]{1,8}$/);
  await fc.assert(
    fc.property(ids, fc.maxSafeNat(), fc.maxSafeNat(), (id, generation, other) => {
      const name = generationName({ id, generation });
      expect(nodeOf(name)).toBe(id);
      expect(name < generationName({ id, generation: other })).toBe(generation < other);
    }),
  );
});
