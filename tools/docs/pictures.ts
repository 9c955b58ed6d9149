/**
 * Regenerates the screenshots in docs/images/ with a headless browser.
 *
 * ```sh
 * npm run docs:pictures
 * ```
 *
 * @module
 */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { protocolSources } from "../../lab/playground/page.ts";
import { eventually } from "../../test/support/eventually.ts";
import { startChromium } from "../chromium.ts";
import { captureChat, captureRun } from "./live_pictures.ts";
import { captureMesh } from "./mesh_picture.ts";
import { buildPlayground } from "./playground.ts";
import { captureScores } from "./scores_picture.ts";

interface Picture {
  readonly file: string;
  readonly url: string;
  /** Gossip round to seek to before taking the screenshot. */
  readonly round: number;
  readonly height: number;
  readonly isDark?: true;
  /** Text to run in the playground's editor. */
  readonly draft?: string;
}

const WIDTH = 1200;
const DOCS = join(import.meta.dirname, "../../docs");
const IMAGES = join(DOCS, "images");
const HEARSAY = join(import.meta.dirname, "../../bin/hearsay.mjs");

const directory = mkdtempSync(join(tmpdir(), "hearsay-pictures-"));
const browser = await startChromium();
try {
  const playground = pathToFileURL(join(directory, "playground.html"));
  writeFileSync(playground, await buildPlayground());
  const report = join(directory, "report.html");
  const flags = ["--words", "16", "--loss", "0.2", "--delay", "10ms", "--seed", "4"];
  execFileSync(process.execPath, [HEARSAY, "sim", ...flags, "--report", report]);
  const pictures: readonly Picture[] = [
    {
      file: "playground.png",
      url: `${playground.href}#lesson=4&robots=20&words=20&seed=4&cut=0-1000`,
      round: 5,
      height: 850,
    },
    {
      file: "thousand.jpg",
      url: `${playground.href}#robots=1000&seed=1`,
      round: 8,
      height: 1080,
      isDark: true,
    },
    {
      file: "topology.png",
      url: `${playground.href}#topology=small-world&rewire=0.2&protocol=rumor&protocol.k=4&protocol.fanout=2&robots=40&seed=1`,
      round: 3,
      height: 1180,
    },
    {
      file: "editor.png",
      url: `${playground.href}#protocol=push-sum&isEditing=true`,
      round: 3,
      height: 1120,
      draft: protocolSources()["push-sum"]!.replace(
        "peer === undefined",
        "$& || robot.random() < 0.5",
      ),
    },
    { file: "report.png", url: pathToFileURL(report).href, round: 3, height: 690 },
  ];
  for (const { file, url, round, height, isDark, draft } of pictures) {
    const colorScheme = isDark === undefined ? "light" : "dark";
    const page = await browser.newPage({
      viewport: { width: WIDTH, height },
      colorScheme,
      reducedMotion: "reduce",
    });
    await page.goto(url);
    await eventually(async () => (await page.textContent("#rings")) !== "");
    if (draft !== undefined) {
      await page.press(".cm-content", "ControlOrMeta+a");
      await page.keyboard.insertText(draft);
      // The editor renders only the lines near its cursor, and the change is near the start.
      await page.keyboard.press("ControlOrMeta+Home");
      await page.click("#run");
      await page.getByText("previous run").waitFor();
      await page.locator(".cm-line", { hasText: "robot.random()" }).scrollIntoViewIfNeeded();
    }
    // Stepping pauses playback, whether or not the page started it.
    await page.click("#back");
    await page.press("#axis", "Home");
    for (let i = 0; i < round; i++) await page.press("#axis", "PageDown");
    await page.evaluate("document.activeElement.blur(); scrollTo(0, 0)");
    await page.evaluate(
      "new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)))",
    );
    await page.screenshot({ path: join(IMAGES, file) });
  }
  await captureReportParts(report);
  await captureCheck();
  await captureRun(browser, directory, join(IMAGES, "watch.png"));
  await captureChat(browser, join(IMAGES, "chat-page.png"));
  await captureMesh(browser, join(IMAGES, "mesh-dashboard.png"));
  await captureScores(browser);
} finally {
  await browser.close();
  rmSync(directory, { recursive: true, force: true });
}

/** Runs the first example of docs/workbench/check.md and captures its report. */
async function captureCheck(): Promise<void> {
  const guide = readFileSync(join(DOCS, "workbench/check.md"), "utf8");
  writeFileSync(join(directory, "history.edn"), /```clojure\n([^`]*)/.exec(guide)![1]!);
  const args = /npx hearsay (.*)/.exec(guide)![1]!.split(" ");
  spawnSync(process.execPath, [HEARSAY, ...args], { cwd: directory });
  const page = await browser.newPage({ viewport: { width: 900, height: 700 } });
  await page.goto(pathToFileURL(join(directory, "check.html")).href);
  await page.screenshot({ path: join(IMAGES, "check.png") });
}

/** Captures a word's path in the report of a small run, and the distribution of a large run. */
async function captureReportParts(report: string): Promise<void> {
  const page = await browser.newPage({
    viewport: { width: WIDTH, height: 900 },
    reducedMotion: "reduce",
  });
  await page.goto(pathToFileURL(report).href);
  await page.selectOption("#robot", "r3");
  await page.fill("#word", "7");
  await page.locator("#follow").screenshot({ path: join(IMAGES, "word-path.png") });
  const large = join(directory, "large.html");
  execFileSync(process.execPath, [
    HEARSAY,
    "sim",
    "--robots=10000",
    "--words=64",
    "--report",
    large,
  ]);
  await page.goto(pathToFileURL(large).href);
  await page.waitForSelector("#distribution");
  await page.click("#axis", { position: { x: 290, y: 50 } });
  await page.locator("#picture").screenshot({ path: join(IMAGES, "distribution.png") });
}
