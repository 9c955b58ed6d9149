/** Tests the slash commands of `hearsay chat` and their error messages. */
import { beforeAll, expect, it, onTestFinished } from "vitest";

import { ChatNode } from "../../../apps/chat/chat_node.ts";
import { overUdp } from "../../../apps/chat/transports.ts";
import { CHAT_COMMANDS, ChatShell } from "../../../cli/chat/shell.ts";
import { Moderator } from "../../../apps/chat/core/moderation/moderator.ts";
import { eventually } from "../../support/eventually.ts";

const moderator = new Moderator();

async function openShell(name: string, ...peers: readonly string[]): Promise<ChatShell> {
  const node = await ChatNode.open({
    open: overUdp({ host: "127.0.0.1", port: 0 }, peers),
    moderator: () => moderator,
    onNotice: () => {},
    onChange: () => {},
  });
  onTestFinished(() => node.close());
  await node.execute({ kind: "join", name });
  return new ChatShell(node);
}

let help: readonly string[];

beforeAll(() => {
  help = Object.values(CHAT_COMMANDS).map(({ usage }) => usage);
});

it("lists every command in /help and reports invalid input", async () => {
  const shell = await openShell("alice");
  const lines = await shell.execute("/help");
  for (const usage of help) expect(lines.some((line) => line.startsWith(usage))).toBe(true);
  const refused: Readonly<Record<string, string>> = {
    "/jump": "unknown command /jump; see /help",
    "/constructor": "unknown command /constructor; see /help",
    "/order up": "usage: /order causal|arrival|author",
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
});

it("supports the /partition, /who, /faults, /heal and /rewind commands", async () => {
  const alice = await openShell("alice");
  const bob = await openShell("bob", alice.node.mesh.status().address);
  // Wait until Alice learns that Bob has received both join events.
  await eventually(() =>
    alice
      .view(9)
      .participants.some(({ label, missing }) => label === "bob" && missing?.length === 0),
  );
  expect(await alice.execute("/partition bob")).toEqual([]);
  await alice.execute("/faults loss 0.5");
  expect(await alice.execute("/faults")).toEqual(["drop 50% of messages"]);
  expect(alice.mode).toEqual(["partitioned from bob", "drop 50% of messages"]);
  await alice.execute("hello?");
  await eventually(async () =>
    (await alice.execute("/who")).includes("bob (unreachable, missing 1)"),
  );
  expect(bob.view(9).rows).toHaveLength(2);
  await alice.execute("/heal");
  expect(alice.mode).toEqual([]);
  // Count events rather than timeline rows, because a placeholder row for missing messages may
  // appear first.
  await eventually(() => bob.node.chat.conversation.events.length === 3);
  await bob.execute("/rewind 1");
  expect(bob.mode).toEqual(["rewound by 1 event"]);
  expect(bob.view(9).rows).toHaveLength(2);
  await bob.execute("news");
  await eventually(() => bob.node.chat.conversation.events.length === 4);
  expect(bob.mode).toEqual(["rewound by 2 events"]);
  expect(bob.view(9).rows).toHaveLength(2);
});

it("/partition accepts names that contain spaces", async () => {
  const alice = await openShell("alice");
  const { address } = alice.node.mesh.status();
  // Add "mary" before "mary jane". This order exposes a lookup that incorrectly stops at the first
  // match.
  for (const [i, name] of ["mary", "mary jane", "bob"].entries()) {
    await openShell(name, address);
    await eventually(() => alice.view(9).participants.length === i + 2);
  }
  await alice.execute("/partition mary jane bob");
  expect(alice.mode).toEqual(["partitioned from mary jane, bob"]);
});

it("/partition without names also blocks peers that join later", async () => {
  const alice = await openShell("alice");
  await alice.execute("/partition");
  expect(alice.mode).toEqual(["partitioned from all peers"]);
  const { address } = alice.node.mesh.status();
  const bob = await openShell("bob", address);
  const carol = await openShell("carol", address, bob.node.mesh.status().address);
  await eventually(() => carol.view(9).participants.length >= 2);
  expect(alice.view(9).participants).toHaveLength(1);
});
