/** Tests `--discover` with an IP address, which resolves to itself. */
import { expect, test } from "vitest";
import { discoverRobots } from "../../../cli/run/discover.ts";
import { ROBOTS_MAX } from "../../../robots/settings.ts";

test("rejects more robots than a run can have", async () => {
  expect(await discoverRobots("127.0.0.1", ROBOTS_MAX)).toBe(ROBOTS_MAX);
  await expect(discoverRobots("127.0.0.1", ROBOTS_MAX + 1)).rejects.toThrow(
    "at most 10000000 robots",
  );
});
