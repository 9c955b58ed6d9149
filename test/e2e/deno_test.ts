/** Tests `hearsay run` under Deno, which is installed from its official npm package. */
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";

import { ConsumerProject } from "../support/consumer_project.ts";
import { freshRun, redisUrl } from "../support/redis.ts";

it("`deno task start` reconstructs the secret", async () => {
  const project = await ConsumerProject.install("deno@2.9.6");
  onTestFinished(() => project.remove());
  const task = ["task", "--config", join(import.meta.dirname, "../../deno.json"), "start"];
  const options = ["--redis", redisUrl(), "--run", freshRun(), "--runs-dir", project.directory];
  const result = await project.run("npx", "deno", ...task, ...options, "--robots", "3", "--json");
  expect(result).toMatchObject({ code: 0 });
  expect(JSON.parse(result.stdout)).toMatchObject({ robots: 3, claims: 1, violations: 0 });
});
