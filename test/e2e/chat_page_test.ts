/**
 * Tests that `hearsay chat watch` shows the same conversation as two chat terminals and indicates
 * which messages each participant is missing.
 */
import { describe, expect, test } from "vitest";

import { openWatched, startChromium } from "../../tools/chromium.ts";
import { expectAccessible, expectFitsWithWideFont } from "../support/accessibility.ts";
import { ChatUser } from "../support/chat_user.ts";
import { eventually } from "../support/eventually.ts";
import { freePorts } from "../support/free_ports.ts";
import { startHearsay } from "../support/hearsay.ts";
import { requiresTerminal } from "../support/requirements.ts";
import { leftToRight } from "../support/text_order.ts";

/** Browser expression that returns the author and text of every table row. */
const TRANSCRIPT = `[...document.querySelectorAll("#timelines tbody tr")].map((row) => [1, 2].map((i) => row.children[i].textContent))`;

const SCROLL_TOP = `document.querySelector("#transcript").scrollTop`;

describe("hearsay chat watch", requiresTerminal(), () => {
  test("the page shows the same conversation as the terminal clients after network faults", async () => {
    const addresses = (await freePorts(2)).map((port) => `127.0.0.1:${port}`) as [string, string];
    const [one, two] = addresses;
    const alice = new ChatUser("--as", "alice", "--bind", one, "--peers", two);
    const bob = new ChatUser("--as", "bob", "--bind", two, "--peers", one);
    const peers = addresses.flatMap((address) => ["--peers", address]);
    const watcherArgs = ["--bind", "0"];
    const watching = startHearsay(["chat", "watch", ...watcherArgs, ...peers]);
    const browser = await startChromium();
    try {
      await eventually(() => watching.stdout().includes("live at "));
      const { page, errors } = await openWatched(browser);
      const url = /live at (\S+)/.exec(watching.stdout())![1]!;
      expect(await fetch(new URL("events", url))).toMatchObject({ status: 403 });
      await page.goto(url);
      const headerText = (): Promise<string | null> => page.textContent("#timelines thead");
      await eventually(async () => /aliceonline.*bobonline/.test((await headerText())!));
      for (const person of [alice, bob]) person.type("/faults loss 0.3 duplicate 0.2");
      alice.type("question");
      await bob.waitFor("question");
      // The page counts from Bob's last report before the partition, so wait until both
      // participants have reported the two joins and the question.
      await eventually(async () => (await page.locator("td.received").count()) === 2 * 3);
      bob.type("/partition");
      await bob.waitFor("partitioned from all peers");
      for (const person of [alice, bob]) for (let i = 1; i <= 3; i++) person.type(`apart ${i}`);
      await eventually(async () => (await headerText())!.endsWith("bobunreachable, missing 3"));
      for (const person of [alice, bob]) person.type("/heal");
      await eventually(() => [alice, bob].every((person) => person.transcript.length === 9));
      await eventually(async () => (await page.evaluate<unknown[]>(TRANSCRIPT)).length === 9);
      await eventually(async () => /aliceonline.*bobonline/.test((await headerText())!));
      await Promise.all([alice, bob].map((person) => person.waitFor("stable: no known gaps")));
      await eventually(async () =>
        (await page.textContent("#summary"))!.startsWith("stable: no known gaps"),
      );
      const transcript = (await page.evaluate<string[][]>(TRANSCRIPT)).map((cells) =>
        cells.join(" "),
      );
      for (const person of [alice, bob])
        expect(person.transcript.map((line) => line.replaceAll(/ +/g, " "))).toEqual(transcript);
      expect(errors).toEqual([]);
      alice.type("אבג one two");
      await page.waitForSelector("td:has-text('one two')");
      const order = await leftToRight(page, "#timelines tbody", ["אבג", "one", "two"]);
      expect(order).toEqual(["one", "two", "אבג"]);

      await page.setViewportSize({ width: 390, height: 300 });
      await eventually(() => page.evaluate<boolean>(`${SCROLL_TOP} > 0`));
      // Retry, because an update that precedes the scroll event returns the table to its end.
      await eventually(async () => {
        await page.evaluate(`${SCROLL_TOP} = 0`);
        return page.isVisible("#latest");
      });
      alice.type("while scrolled");
      await bob.waitFor("while scrolled");
      bob.type("/partition");
      await eventually(
        async () =>
          (await page.textContent("#summary")) === "completeness unknown: bob is unreachable",
      );
      expect(await page.evaluate(SCROLL_TOP)).toBe(0);
      await expectAccessible(page);
      await expectFitsWithWideFont(page);
      await page.click("#latest");
      await eventually(async () =>
        (await page.textContent("#timelines"))!.includes("while scrolled"),
      );

      // The help promises that the watcher passes on the history after everyone has left.
      for (const person of [alice, bob]) {
        person.type("/heal");
        person.type("/quit");
        await person.terminal.ended;
      }
      await new ChatUser("--as", "carol", "--bind", one, "--peers", two).waitFor("question");
    } finally {
      await browser.close();
    }
  });
});
