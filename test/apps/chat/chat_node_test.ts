/**
 * Goal: nothing that is said gets lost without a word, whatever fails on the way: a worker begins again and says so,
 * and too much at once is refused.
 */
import { expect, it, onTestFinished } from "vitest";

import { Archive } from "../../../apps/chat/archive.ts";
import { ChatNode, type ChatNodeOptions } from "../../../apps/chat/chat_node.ts";
import { overRedis } from "../../../apps/chat/redis_transport.ts";
import { overUdp } from "../../../apps/chat/transports.ts";
import { eventually } from "../../support/eventually.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { freshRun, redisUrl } from "../../support/redis.ts";

const PASS = { judge: () => ({ kind: "pass" as const }) };

async function open(options: Partial<ChatNodeOptions> = {}): Promise<ChatNode> {
  const node = await ChatNode.open({
    open: overUdp({ host: "127.0.0.1", port: 0 }, []),
    moderator: () => PASS,
    note: () => {},
    changed: () => {},
    ...options,
  });
  onTestFinished(() => node.close());
  await node.perform({ kind: "join", name: "alice" });
  return node;
}

const said = (node: ChatNode): string[] =>
  node
    .view()
    .rows.flatMap((row) => ("event" in row && "text" in row.event ? [row.event.text] : []));

it("says what waited when a moderator has failed, and tells of it", async () => {
  const notes: string[] = [];
  let begun = 0;
  const moderator = () => {
    begun += 1;
    let left = 3;
    return {
      judge() {
        if (left-- === 0 && begun < 3) throw new Error("out of words");
        return { kind: "pass" as const };
      },
    };
  };
  const node = await open({ moderator, note: (line) => notes.push(line) });
  const texts = ["a", "b", "c", "d", "e"];
  const answers = await Promise.all(texts.map((text) => node.perform({ kind: "say", text })));
  expect(answers.map(({ kind }) => kind)).toEqual(texts.map(() => "accepted"));
  await eventually(() => said(node).length === 5);
  expect(said(node)).toEqual(texts);
  expect(notes).toEqual(["moderation has failed and begins again: out of words"]);
});

it("refuses in words what always fails, and goes on", async () => {
  const node = await open({
    moderator: () => ({
      judge(text) {
        if (text === "poison") throw new Error("no idea");
        return { kind: "pass" };
      },
    }),
  });
  expect(await node.perform({ kind: "say", text: "poison" })).toEqual({
    kind: "refused",
    reason: "cannot do this now: no idea",
  });
  expect((await node.perform({ kind: "say", text: "water" })).kind).toBe("accepted");
});

it("refuses in words what is too much, and says all that it has accepted", async () => {
  const node = await open();
  const texts = Array.from({ length: 1500 }, (_, i) => `message ${i}`);
  const answers = await Promise.all(texts.map((text) => node.perform({ kind: "say", text })));
  const accepted = texts.filter((_, i) => answers[i]!.kind === "accepted");
  expect(accepted.length).toBeLessThan(1500);
  expect(answers.find(({ kind }) => kind === "refused")).toEqual({
    kind: "refused",
    reason: "cannot do this now: 1000 others wait already, so try again later",
  });
  await eventually(() => said(node).length === accepted.length);
  expect(said(node)).toEqual(accepted);
});

it("changes nothing when it refuses", async () => {
  const node = await open();
  for (const text of ["x".repeat(1_000_000), "a\u0007b", "a\u202eb", "\ud800"])
    expect((await node.perform({ kind: "say", text })).kind).toBe("refused");
  expect(said(node)).toEqual([]);
  expect((await node.perform({ kind: "say", text: "fine" })).kind).toBe("accepted");
});

it("talks over Redis Streams, too, under faults", async () => {
  const chat = overRedis(redisUrl, freshRun());
  const nodes = [
    await open({ open: chat }),
    await open({ open: chat }),
    await open({ open: chat }),
  ];
  for (const node of nodes)
    node.setFaults({
      rules: [
        { kind: "loss", rate: 0.3 },
        { kind: "duplicate", rate: 0.2, copies: 1 },
      ],
    });
  for (let i = 0; i < 30; i++) await nodes[i % 3]!.perform({ kind: "say", text: `message ${i}` });
  await eventually(() => nodes.every((node) => said(node).length === 30));
  expect(said(nodes[1]!)).toEqual(said(nodes[0]!));
  expect(said(nodes[2]!)).toEqual(said(nodes[0]!));
  const labels = nodes[0]!.view().participants.map(({ label }) => label.replace(/#.*/, "#"));
  expect(labels.sort()).toEqual(["alice", "alice#", "alice#"]);
});

it("joins after those who are there, so a slow clock takes nobody's name", async () => {
  const chat = overRedis(redisUrl, freshRun());
  const first = await open({ open: chat });
  const late = await open({ open: chat });
  await eventually(() => late.chat.conversation.events.length === 2);
  const joined = late.chat.conversation.events.find(({ author }) => author === late.chat.author);
  expect(joined?.seen).toEqual({ [first.chat.author]: 1 });
});

it("is the same participant with all that was said when it returns, and tells it to whoever is new", async () => {
  const dir = tempDirectory();
  const first = await open({ dir });
  await first.perform({ kind: "say", text: "remember" });
  await first.close();
  const chat = overRedis(redisUrl, freshRun());
  const again = await open({ dir, open: chat });
  expect(again.mesh.id).toBe(first.mesh.id);
  await again.perform({ kind: "say", text: "again" });
  const other = await open({ open: chat });
  await eventually(() => said(other).length === 2);
  expect(said(other)).toEqual(["remember", "again"]);
  expect(other.view().participants.find(({ id }) => id === first.mesh.id)?.label).toBe("alice");
});

it("keeps each event once, also when its journal had to be opened again", async () => {
  const archive = new Archive(tempDirectory());
  onTestFinished(() => archive.close());
  const node = await open();
  await node.perform({ kind: "say", text: "one" });
  await eventually(() => said(node).length === 1);
  const { events } = node.chat.conversation;
  await archive.keep(events.slice(0, 1));
  await archive.close();
  await archive.keep(events);
  await archive.close();
  expect(await archive.open()).toEqual(events);
});
