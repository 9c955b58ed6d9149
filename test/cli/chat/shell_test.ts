/**
 * Goal: whatever is typed in a chat is done, or answered with one line that says what is wrong.
 */
import { beforeAll, expect, it, onTestFinished } from "vitest";

import { ChatNode } from "../../../apps/chat/chat_node.ts";
import { overUdp } from "../../../apps/chat/transports.ts";
import { CHAT_COMMANDS, ChatShell } from "../../../cli/chat/shell.ts";
import { Moderator } from "../../../apps/chat/core/moderation/moderator.ts";
import { eventually } from "../../support/eventually.ts";

const moderator = new Moderator();

async function shellOf(name: string, ...peers: readonly string[]): Promise<ChatShell> {
  const node = await ChatNode.open({
    open: overUdp({ host: "127.0.0.1", port: 0 }, peers),
    moderator: () => moderator,
    note: () => {},
    changed: () => {},
  });
  onTestFinished(() => node.close());
  await node.perform({ kind: "join", name });
  return new ChatShell(node);
}

let help: readonly string[];

beforeAll(() => {
  help = Object.values(CHAT_COMMANDS).map(({ usage }) => usage);
});

it("explains each command, and refuses others", async () => {
  const shell = await shellOf("alice");
  const lines = await shell.perform("/help");
  for (const usage of help) expect(lines.some((line) => line.startsWith(usage))).toBe(true);
  const refused: Readonly<Record<string, string>> = {
    "/jump": "there is no command /jump: /help shows all of them",
    "/constructor": "there is no command /constructor: /help shows all of them",
    "/order up": "use it as: /order causal or arrival or author",
    "/rewind -1": "use it as: /rewind 10",
    "/partition bob": 'there is no "bob": /who shows all',
    "/faults lose 0.3": 'there is no fault "lose": try /faults loss 0.3',
    "/faults loss 3": "cannot use loss 3: It must be a number from 0 to 1.",
    "/partition alice": "nobody can be cut off from oneself",
    "/faults": "there are no faults",
    " /order": "use it as: /order causal or arrival or author",
    "/name alice": "your name is alice already",
  };
  for (const [line, answer] of Object.entries(refused))
    expect(await shell.perform(line)).toEqual([answer]);
  expect(shell.mode).toEqual([]);
});

it("cuts, heals, rewinds and shows what others lack", async () => {
  const alice = await shellOf("alice");
  const bob = await shellOf("bob", alice.node.mesh.status().address);
  // Bob has said with a heartbeat that he has both.
  await eventually(() =>
    alice.view(9).participants.some(({ label, lacks }) => label === "bob" && lacks?.length === 0),
  );
  expect(await alice.perform("/partition bob")).toEqual([]);
  await alice.perform("/faults loss 0.5");
  expect(await alice.perform("/faults")).toEqual(["lose 50 % of messages"]);
  expect(alice.mode).toEqual(["cut off from bob", "lose 50 % of messages"]);
  await alice.perform("hello?");
  await eventually(async () => (await alice.perform("/who")).includes("bob (silent, lacks 1)"));
  expect(bob.view(9).rows).toHaveLength(2);
  await alice.perform("/heal");
  expect(alice.mode).toEqual([]);
  // Until then there may be a gap in its place.
  await eventually(() => bob.node.chat.conversation.events.length === 3);
  await bob.perform("/rewind 1");
  expect(bob.mode).toEqual(["as it was 1 event ago"]);
  expect(bob.view(9).rows).toHaveLength(2);
  await bob.perform("news");
  await eventually(() => bob.node.chat.conversation.events.length === 4);
  expect(bob.mode).toEqual(["as it was 2 events ago"]);
  expect(bob.view(9).rows).toHaveLength(2);
});

it("cuts off people whose names have spaces", async () => {
  const alice = await shellOf("alice");
  const { address } = alice.node.mesh.status();
  // The shorter name stands first.
  for (const [i, name] of ["mary", "mary jane", "bob"].entries()) {
    await shellOf(name, address);
    await eventually(() => alice.view(9).participants.length === i + 2);
  }
  await alice.perform("/partition mary jane bob");
  expect(alice.mode).toEqual(["cut off from mary jane, bob"]);
});

it("hears nobody while it is cut off, not even those who come later", async () => {
  const alice = await shellOf("alice");
  await alice.perform("/partition");
  expect(alice.mode).toEqual(["cut off from everybody"]);
  const { address } = alice.node.mesh.status();
  const bob = await shellOf("bob", address);
  const carol = await shellOf("carol", address, bob.node.mesh.status().address);
  await eventually(() => carol.view(9).participants.length >= 2);
  expect(alice.view(9).participants).toHaveLength(1);
});
