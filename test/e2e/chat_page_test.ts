/**
 * Goal: two terminals and the page show the same conversation, and the page says meanwhile what each one lacks.
 */
import { describe, expect, test } from "vitest";

import { openWatched, startChromium } from "../../tools/chromium.ts";
import { ChatPerson } from "../support/chat_person.ts";
import { eventually } from "../support/eventually.ts";
import { freePorts } from "../support/free_ports.ts";
import { startHearsay } from "../support/hearsay.ts";
import { noPseudoTerminal } from "../support/pseudo_terminal.ts";

/** All that stands in the table, without times. */
const TALK = `[...document.querySelectorAll("#timelines tbody tr")].map((row) => [1, 2].map((i) => row.children[i].textContent))`;

describe.skipIf(noPseudoTerminal())(`hearsay chat watch (${noPseudoTerminal()})`, () => {
  test("shows what people at terminals see, under loss, duplication and a cut that heals", async () => {
    const places = (await freePorts(2)).map((port) => `127.0.0.1:${port}`) as [string, string];
    const [one, two] = places;
    const alice = new ChatPerson("--as", "alice", "--bind", one, "--peer", two);
    const bob = new ChatPerson("--as", "bob", "--bind", two, "--peer", one);
    const peers = places.flatMap((place) => ["--peer", place]);
    const own = ["--bind", "127.0.0.1:0", "--port", "0"];
    const watching = startHearsay(["chat", "watch", ...own, ...peers]);
    const browser = await startChromium();
    try {
      await eventually(() => watching.stdout().includes("live at "));
      const { page, errors } = await openWatched(browser);
      await page.goto(/live at (\S+)/.exec(watching.stdout())![1]!);
      const heads = (): Promise<string | null> => page.textContent("#timelines thead");
      await eventually(async () => /alicehere.*bobhere/.test((await heads())!));
      // With a heartbeat each says what it has.
      await eventually(
        async () => (await page.evaluate(`document.querySelector(".has-not-said")`)) === null,
      );
      for (const person of [alice, bob]) person.type("/faults loss 0.3 duplicate 0.2");
      alice.type("question");
      await bob.sees("question");
      bob.type("/partition");
      await bob.sees("cut off from everybody");
      for (const person of [alice, bob]) for (let i = 1; i <= 3; i++) person.type(`apart ${i}`);
      await eventually(async () => /bob(silent, )?lacks [34]/.test((await heads())!));
      bob.type("/heal");
      await eventually(() => [alice, bob].every((person) => person.talk.length === 9));
      await eventually(async () => ((await page.evaluate(TALK)) as unknown[]).length === 9);
      await eventually(async () => /alicehere.*bobhere/.test((await heads())!));
      await Promise.all([alice, bob].map((person) => person.sees("stable: nothing is missing")));
      await eventually(async () =>
        (await page.textContent("#summary"))!.startsWith("Nothing is missing"),
      );
      const talk = ((await page.evaluate(TALK)) as string[][]).map((cells) => cells.join(" "));
      for (const person of [alice, bob])
        expect(person.talk.map((line) => line.replaceAll(/ +/g, " "))).toEqual(talk);
      expect(errors).toEqual([]);
    } finally {
      await browser.close();
    }
  });
});
