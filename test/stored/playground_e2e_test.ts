/** Tests that the playground opens stored links and drafts. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";

import { buildPlayground } from "../../lab/playground/build.ts";
import { recordRuns } from "../../lab/playground/record_runs.ts";
import { parseFragment, type Settings } from "../../lab/playground/settings.ts";
import { openWatched, startChromium } from "../../tools/chromium.ts";
import { isUp } from "../../ui/web/client/robots.ts";
import { RunData } from "../../ui/web/client/run.ts";
import { tempDirectory } from "../support/hearsay.ts";
import { parseLines, readText } from "./support.ts";

const SAMPLES = join(import.meta.dirname, "0.1.0/playground");

const LINKS = parseLines<{ fragment: string; settings: { isEditing: boolean } }>(
  readText(SAMPLES, "links.jsonl"),
);

test.for(LINKS)("a link keeps its settings and faults (%#)", ({ fragment, settings }) => {
  expect(parseFragment(fragment.slice(1))).toMatchObject(settings);
});

const KILLS = parseLines<{ fragment: string; settings: Settings }>(
  readText(SAMPLES, "kills.jsonl"),
);

test.for(KILLS)("a link keeps its kills, and they all happen (%#)", ({ fragment, settings }) => {
  expect(parseFragment(fragment.slice(1))).toEqual(settings);
  const result = recordRuns({ settings, draft: undefined });
  if (result.kind === "problem") throw new Error(result.text);
  const { metadata, blocks } = result.runs[0]!;
  const run = new RunData(metadata);
  for (const block of blocks) run.add(block);
  for (const fault of settings.faults.filter((each) => each.kind === "kill")) {
    const isUpAt = (atMs: number): boolean => isUp(run.robots.at(fault.robot, (atMs + 2) / 1000));
    expect(isUpAt(fault.fromMs)).toBe(false);
    expect(isUpAt(fault.toMs ?? run.endS * 1000 - 2)).toBe(fault.toMs !== undefined);
  }
});

test("a link opens the browser's draft, which runs with the link's settings", async () => {
  const storage = readText(SAMPLES, "local_storage.json");
  const file = join(tempDirectory(), "playground.html");
  writeFileSync(file, await buildPlayground());
  await using browser = await startChromium();
  const { page, errors } = await openWatched(browser);
  await page.addInitScript(`Object.assign(localStorage, ${storage})`);
  await page.goto(
    pathToFileURL(file).href + LINKS.find((link) => link.settings.isEditing)!.fragment,
  );
  const [download] = await Promise.all([
    page.waitForEvent("download"),
    page.press("#download", "Enter"),
  ]);
  const drafts = Object.values(JSON.parse(storage) as object);
  expect([readFileSync(await download.path(), "utf8")]).toEqual(drafts);
  await page.press("#run", "Enter");
  await page.locator("#trace", { hasText: /\w{16}/ }).waitFor({ state: "attached" });
  const command = await page.textContent("#command");
  expect(command).toContain("rumor.ts:k=3");
  expect(command).toContain("small-world:degree=6:rewire=0.3");
  // Only the draft sends messages with this name.
  expect(await page.textContent("#run-messages")).toContain('{"type":"stored"');
  expect(errors).toEqual([]);
});
