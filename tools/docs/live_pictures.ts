/**
 * Takes screenshots of the live dashboard and of the chat page.
 *
 * @module
 */
import { spawn } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { ChatNode } from "../../apps/chat/chat_node.ts";
import { serveChat } from "../../apps/chat/chat_page.ts";
import { overUdp } from "../../apps/chat/transports.ts";
import { Moderator } from "../../apps/chat/core/moderation/moderator.ts";
import { sleep } from "../../lib/platform/deadline.ts";
import { eventually } from "../../test/support/eventually.ts";
import { freePorts } from "../../test/support/free_ports.ts";

const HEARSAY = join(import.meta.dirname, "../../bin/hearsay.mjs");

/** How long to wait for the injected faults to appear on the page. */
const SETTLE_MS = 1500;

/** Pause between chat messages. */
const MESSAGE_PAUSE_MS = 700;

/**
 * Starts a real run, clicks the page's buttons to partition the network and restart a robot, and
 * takes a screenshot.
 */
export async function captureRun(browser: Browser, directory: string, path: string): Promise<void> {
  const flags = "run --run demo --seed 4 --loss 0.1 --delay 40ms --json --control";
  const env = { ...process.env, HEARSAY_REDIS_PRIVATE: "1" };
  const run = spawn(process.execPath, [HEARSAY, ...flags.split(" "), "--runs-dir", directory], {
    env,
  });
  let stderr = "";
  run.stderr.on("data", (data: Buffer) => (stderr += data.toString()));
  try {
    await eventually(() => stderr.includes("live at "));
    const page = await browser.newPage({ viewport: { width: 1200, height: 960 } });
    await page.goto(/live at (\S+)/.exec(stderr)![1]!);
    await waitForText(page, "#secret-title", "The secret, as r1");
    await page.click("#cut");
    await waitForText(page, "#cut", "Heal partition");
    await sleep(SETTLE_MS);
    await page.click("#start");
    await waitForText(page, "#status", "Live");
    await sleep(SETTLE_MS);
    await page.click("#kill");
    await waitForText(page, "#kill", "Revive r1");
    await page.click("#kill");
    await waitForText(page, "#secret-title", "The secret, as r1");
    // The tutorial describes this warning, and it moves the rest of the page down.
    await page.getByText("no progress:").first().waitFor();
    const { y, height } = (await page.locator("#redis").boundingBox())!;
    const clip = { x: 0, y: 0, width: 1200, height: y + height + 24 };
    await page.screenshot({ path, clip, fullPage: true });
    await page.close();
  } finally {
    run.kill("SIGINT");
    await new Promise((resolve) => run.once("close", resolve));
    rmSync(join(directory, "demo"), { recursive: true, force: true });
  }
}

function createModerator(): Moderator {
  return new Moderator();
}

async function waitForText(page: Page, selector: string, text: string): Promise<void> {
  await eventually(async () => (await page.textContent(selector))!.startsWith(text));
}

/** Takes a screenshot of a three-user chat in which one user is disconnected from the others. */
export async function captureChat(browser: Browser, path: string): Promise<void> {
  const addresses = (await freePorts(4)).map((port) => ({ host: "127.0.0.1", port }));
  const nodes: ChatNode[] = [];
  for (const address of addresses) {
    const others = addresses.filter((each) => each !== address);
    const open = overUdp(
      address,
      others.map(({ host, port }) => `${host}:${port}`),
    );
    const callbacks = { moderator: createModerator, onNotice: console.error, onChange: () => {} };
    nodes.push(await ChatNode.open({ ...callbacks, open }));
  }
  const [alice, bob, carol, observer] = nodes as [ChatNode, ChatNode, ChatNode, ChatNode];
  const server = await serveChat(observer, { port: 0, host: "127.0.0.1" });
  const page = await browser.newPage({ viewport: { width: 960, height: 560 } });
  const send = async (node: ChatNode, text: string): Promise<void> => {
    await node.execute({ kind: "say", text });
    await eventually(async () => (await page.textContent("#timelines"))!.includes(text));
    await sleep(MESSAGE_PAUSE_MS);
  };
  try {
    await page.goto(server.url);
    await alice.execute({ kind: "join", name: "alice" });
    await bob.execute({ kind: "join", name: "bob" });
    await carol.execute({ kind: "join", name: "carol" });
    await send(alice, "Can anyone hear me?");
    await send(bob, "Loud and clear");
    await send(carol, "Same here. Going offline now");
    await eventually(async () => (await page.locator("td.missing, td.unknown").count()) === 0);
    carol.setFaults({ rules: [{ kind: "loss", rate: 1 }] });
    await send(alice, "Carol, are you still there?");
    await send(bob, "She is disconnected");
    await send(alice, "She will catch up later");
    await eventually(async () =>
      (await page.textContent("#timelines thead"))!.includes("unreachable"),
    );
    await eventually(async () => (await page.locator("td.unknown").count()) === 0);
    await page.screenshot({ path });
  } finally {
    await page.close();
    await server.close();
    await Promise.all(nodes.map((node) => node.close()));
  }
}
