import { expect, test } from "vitest";

import { enterTempDirectory, fake, scriptFlags, sim } from "./fixture.ts";

test.for([
  { part: "measurements", options: "--protocol flood" },
  { part: "deliveries", options: "--protocol flood --publish-every 100ms" },
  { part: "observation", options: "--protocol push-sum" },
])("a sweep without a finished run has only $part, which is null", async ({ part, options }) => {
  enterTempDirectory();
  const args = [...`${options} --jobs 1 --json`.split(" "), ...scriptFlags({ throwAt: 1 })];
  const { measurements, deliveries, observation } = JSON.parse((await sim(args, fake)).stdout);
  expect({ measurements, deliveries, observation }).toEqual({ [part]: null });
});
