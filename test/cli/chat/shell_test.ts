/** Tests the slash commands of `hearsay chat` and their error messages in virtual time. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";

import { CHAT_COMMANDS, ChatShell } from "../../../cli/chat/shell.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { simulateChat } from "../../support/simulated_chat.ts";

/** Enough time to exchange events and probes, even after a partition. */
const SETTLE_MS = 5000;

/** Enough time for both sides of a partition to declare each other dead. */
const DETECTION_MS = 10_000;

it("lists every command in /help and reports invalid input", () =>
  simulateChat(async (chat) => {
    const shell = new ChatShell(await chat.join("alice"));
    const lines = await shell.execute("/help");
    for (const { usage } of Object.values(CHAT_COMMANDS))
      expect(lines.some((line) => line.startsWith(usage))).toBe(true);
    const refused: Readonly<Record<string, string>> = {
      "/jump": "unknown command /jump; see /help",
      "/constructor": "unknown command /constructor; see /help",
      "/order up": "usage: /order causal|arrival|author",
      "/crash": "usage: /crash moderation|intake|projections|persistence",
      "/rewind -1": "usage: /rewind N",
      "/partition bob": 'unknown participant "bob"; type /who to list participants',
      "/faults lose 0.3": 'unknown fault "lose"; expected a command such as /faults loss 0.3',
      "/faults loss 3": "invalid loss value 3: Expected a number from 0 to 1.",
      "/partition alice": "cannot partition a node from itself",
      "/faults": "no faults are active",
      " /order": "usage: /order causal|arrival|author",
      "/name alice": "your name is already alice",
    };
    for (const [line, answer] of Object.entries(refused))
      expect(await shell.execute(line)).toEqual([answer]);
    expect(shell.mode).toEqual([]);
  }));

it("refuses a fault plan with a rule that a chat cannot apply", async () => {
  const file = join(tempDirectory(), "plan.json");
  writeFileSync(file, JSON.stringify({ rules: [{ kind: "crash", everyMs: 1000, downMs: 100 }] }));
  let shell!: ChatShell;
  await simulateChat(async (chat) => {
    shell = new ChatShell(await chat.join("alice"));
  });
  // Run the command after the simulation, because virtual time does not wait for a real file.
  expect(await shell.execute(`/faults ${file}`)).toEqual([
    expect.stringContaining("rules[0].kind must be one of loss,"),
  ]);
});

it("supports the /partition, /who, /faults, /heal and /rewind commands", () =>
  simulateChat(async (chat) => {
    const alice = new ChatShell(await chat.join("alice"));
    const bob = new ChatShell(await chat.join("bob", ["alice"]));
    await chat.sleep(SETTLE_MS);
    expect(await alice.execute("/partition bob")).toEqual([]);
    await alice.execute("/faults loss 0.5");
    expect(await alice.execute("/faults")).toEqual(["drop 50% of messages"]);
    expect(alice.mode).toEqual(["partitioned from bob", "drop 50% of messages"]);
    await alice.execute("hello?");
    await chat.sleep(DETECTION_MS);
    expect(await alice.execute("/who")).toEqual(["alice", "bob (unreachable, missing 1)"]);
    expect(bob.view(9).rows).toHaveLength(2);
    await alice.execute("/heal");
    expect(alice.mode).toEqual([]);
    await chat.sleep(SETTLE_MS);
    expect(bob.count).toBe(3);
    await bob.execute("/rewind 1");
    expect(bob.mode).toEqual(["rewound by 1 event"]);
    expect(bob.view(9).rows).toHaveLength(2);
    await bob.execute("news");
    await chat.sleep(SETTLE_MS);
    expect(bob.mode).toEqual(["rewound by 2 events"]);
    expect(bob.view(9).rows).toHaveLength(2);
  }));

it("/partition accepts names that contain spaces", () =>
  simulateChat(async (chat) => {
    const alice = new ChatShell(await chat.join("alice"));
    // Add "mary" before "mary jane". This order exposes a lookup that incorrectly stops at the first
    // match.
    for (const name of ["mary", "mary jane", "bob"]) {
      await chat.join(name, ["alice"]);
      await chat.sleep(SETTLE_MS);
    }
    await alice.execute("/partition mary jane bob");
    expect(alice.mode).toEqual(["partitioned from mary jane, bob"]);
  }));

it("/partition without names also blocks peers that join later", () =>
  simulateChat(async (chat) => {
    const alice = new ChatShell(await chat.join("alice"));
    await alice.execute("/partition");
    expect(alice.mode).toEqual(["partitioned from all peers"]);
    await chat.join("bob", ["alice"]);
    const carol = new ChatShell(await chat.join("carol", ["alice", "bob"]));
    await chat.sleep(SETTLE_MS);
    expect(carol.view(9).participants).toHaveLength(2);
    expect(alice.view(9).participants).toHaveLength(1);
  }));

it("/who does not report a participant as missing its own messages", () =>
  simulateChat(async (chat) => {
    const alice = new ChatShell(await chat.join("alice"));
    const bob = new ChatShell(await chat.join("bob", ["alice"]));
    await chat.sleep(SETTLE_MS);
    // The partition starts before Bob's next probe can report this message.
    await bob.execute("goodbye");
    await bob.node.flush();
    await alice.execute("/partition bob");
    await chat.sleep(DETECTION_MS);
    expect(await alice.execute("/who")).toEqual(["alice", "bob (unreachable)"]);
  }));

it("/who lists those who have left after those who are present", () =>
  simulateChat(async (chat) => {
    const alice = await chat.join("alice");
    const bob = new ChatShell(await chat.join("bob", ["alice"]));
    await alice.execute({ kind: "leave" });
    await chat.sleep(SETTLE_MS);
    expect(await bob.execute("/who")).toEqual(["bob", "alice (away)"]);
  }));
