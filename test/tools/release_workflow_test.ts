import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parse } from "yaml";

import { ROOT } from "../../tools/entries.ts";

test("a release waits for its tests, but is packed by a job that runs nothing else", () => {
  const { jobs } = parse(readFileSync(join(ROOT, ".github/workflows/release.yml"), "utf8")) as {
    jobs: Record<string, { needs?: string[]; steps: { run?: string }[] }>;
  };
  const commands = jobs["publish"]!.needs!.map((name) =>
    jobs[name]!.steps.flatMap(({ run }) => run ?? []),
  );
  expect(commands.flat()).toContain("npm run test:release");
  expect(commands).toContainEqual([expect.stringMatching(/^npm run build /)]);
});
