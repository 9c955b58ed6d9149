/** Tests `hearsay run` under Deno, which is installed from its official npm package. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";

import { ConsumerProject } from "../support/consumer_project.ts";
import { blocksOf } from "../support/markdown.ts";
import { freshRun, redisUrl } from "../support/redis.ts";

it("`deno task start` reconstructs the secret, also with a user's protocol, and runs an observer", async () => {
  const project = await ConsumerProject.install("deno@2.9.6");
  onTestFinished(() => project.remove());
  const task = ["task", "--config", join(import.meta.dirname, "../../deno.json"), "start"];
  const tutorial = join(import.meta.dirname, "../../docs/lab/protocol_tutorial.md");
  project.write("mine.ts", blocksOf(readFileSync(tutorial, "utf8"), ["ts"]).at(-1)!);
  for (const protocol of [
    "anti-entropy:exchange=pull:fanout=1",
    join(project.directory, "mine.ts"),
  ]) {
    const options = ["--redis", redisUrl(), "--run", freshRun(), "--runs-dir", project.directory];
    const experiment = ["--robots", "3", "--protocol", protocol, "--json"];
    const result = await project.run("npx", "deno", ...task, ...options, ...experiment);
    expect(result).toMatchObject({ code: 0 });
    expect(JSON.parse(result.stdout)).toMatchObject({
      protocol,
      robots: 3,
      claims: 1,
      violationCount: 0,
    });
  }
  const options = ["--redis", redisUrl(), "--runs-dir", project.directory, "--robots", "3"];
  const result = await project.run(
    "npx",
    "deno",
    ...task,
    ...options,
    "--protocol=push-sum",
    "--json",
  );
  expect(result).toMatchObject({ code: 0 });
  expect(JSON.parse(result.stdout).observation.values.error).toBeLessThan(1e-3);
});
