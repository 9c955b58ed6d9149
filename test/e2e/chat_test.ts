/**
 * Tests that two chat terminals converge despite 30% datagram loss, 20% duplication and a temporary
 * partition.
 */
import { describe, expect, test } from "vitest";

import { ChatUser } from "../support/chat_user.ts";
import { eventually } from "../support/eventually.ts";
import { freePorts } from "../support/free_ports.ts";
import { hearsay, startHearsay } from "../support/hearsay.ts";
import { requiresTerminal } from "../support/requirements.ts";
import { LONG } from "../support/runs.ts";

describe("hearsay chat in pseudo-terminals", requiresTerminal(), () => {
  test("the conversation converges despite message loss, duplication and a partition", async () => {
    const [one, two] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`) as [string, string];
    const alice = new ChatUser("--as", "alice", "--bind", one, "--peers", two);
    const bob = new ChatUser("--as", "bob", "--bind", two, "--peers", one);
    await Promise.all([
      alice.waitFor("bob          has joined"),
      bob.waitFor("alice        has joined"),
    ]);
    for (const person of [alice, bob]) {
      person.type("/faults loss 0.3 duplicate 0.2");
      await person.waitFor("drop 30% of messages");
    }
    alice.type("question 1");
    await bob.waitFor("question 1");
    bob.type("answer 1");
    await alice.waitFor("answer 1");
    bob.type("/partition");
    await bob.waitFor("partitioned from all peers");
    for (const person of [alice, bob]) for (let i = 1; i <= 5; i++) person.type(`apart ${i}`);
    await Promise.all([alice.waitFor("apart 5"), bob.waitFor("apart 5")]);
    expect(alice.transcript).not.toEqual(bob.transcript);
    bob.type("/heal");
    await eventually(() => alice.transcript.length === 14 && bob.transcript.length === 14);
    await Promise.all([alice, bob].map((person) => person.waitFor("stable: no known gaps")));
    expect(alice.transcript).toEqual(bob.transcript);
    const linesBy = (name: string) => alice.transcript.filter((line) => line.startsWith(name));
    const apart = [1, 2, 3, 4, 5].map((i) => `apart ${i}`);
    expect(linesBy("alice").map((line) => line.slice(13))).toEqual([
      "has joined",
      "question 1",
      ...apart,
    ]);
    expect(linesBy("bob").map((line) => line.slice(13))).toEqual([
      "has joined",
      "answer 1",
      ...apart,
    ]);
    expect(alice.transcript.findIndex((line) => line.includes("question 1"))).toBeLessThan(
      alice.transcript.findIndex((line) => line.includes("answer 1")),
    );
    for (const person of [alice, bob]) {
      // Disable the faults before quitting. If Bob missed the notification that Alice left, he
      // would wait for her acknowledgment and then fail.
      person.type("/heal");
      person.type("/quit");
      expect(await person.terminal.ended).toBe(0);
    }
  });

  test("shows messages from `chat bots` and `chat say`", LONG, async () => {
    const [port] = await freePorts(1);
    const address = `127.0.0.1:${port}`;
    const alice = new ChatUser("--as", "alice", "--bind", address);
    await alice.waitFor("alice        has joined");
    const other = ["--peers", address, "--bind", "127.0.0.1:0"];
    const bots = startHearsay(["chat", "bots", "3", "--rate", "10", ...other]);
    await alice.waitFor("bot3");
    const carol = await hearsay(["chat", "say", "lunch is ready", "--as", "carol", ...other]);
    expect(carol).toEqual({ code: 0, stdout: "", stderr: "" });
    // Search all output, because the bots may have scrolled the message away before Carol exited.
    await eventually(() =>
      alice.terminal.chunks
        .map(({ text }) => text)
        .join("")
        .includes("lunch is ready"),
    );
    const invalid = await hearsay(["chat", "say", "you \u202e", "--as", "carol", ...other]);
    expect(invalid.code).toBe(2);
    expect(invalid.stderr).toMatch(/^hearsay: message must .*\n$/);
    bots.process.kill("SIGINT");
    expect((await bots.finished).stdout).toMatch(/^3 bots running; .*\n\d+ messages? sent\n$/);
    alice.type("/quit");
    expect(await alice.terminal.ended).toBe(0);
  });
});
