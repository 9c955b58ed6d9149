/**
 * Goal: nobody can speak for somebody else, nor change what was said.
 */
import { expect, it, onTestFinished } from "vitest";

import { decide } from "../../../../apps/chat/core/decide.ts";
import { type ChatEvent, eventKey, type Message } from "../../../../apps/chat/core/event.ts";
import { Identity, isGenuine } from "../../../../apps/chat/core/identity.ts";
import { SharedLog } from "../../../../apps/chat/core/shared_log.ts";
import { generationName } from "../../../../robots/crdt/lives.ts";
import { Mesh } from "../../../../robots/mesh/mesh.ts";

function said(text: string, by: Identity, signer = by): ChatEvent {
  const author = generationName({ id: by.id, generation: 1 });
  const situation = { author, seq: 0, name: "x", seen: {}, latestMs: 0, nowMs: 1, wallMs: 1 };
  const decision = decide({ kind: "say", text }, situation);
  if (decision.kind === "refused") throw new Error(decision.reason);
  return signer.sign(decision.events[0]!);
}

it("takes each event once, from its author alone, and as it was written first", async () => {
  const mesh = await Mesh.open({ id: "a" });
  onTestFinished(() => mesh.close());
  const [alice, mallory] = [Identity.create(), Identity.create()];
  const events = mesh.map<ChatEvent>("chat");
  const early = said("hello", alice);
  events.set(eventKey(early), early);
  const heard: ChatEvent[] = [];
  new SharedLog(events, isGenuine).follow((event) => heard.push(event));
  expect(heard).toEqual([early]);
  events.set(eventKey(early), said("goodbye", alice));
  const bob = Identity.create();
  const forged = said("I am bob", bob, mallory);
  events.set(eventKey(forged), forged);
  const genuine = said("I am bob", bob);
  events.set(eventKey(genuine), { ...genuine, orderMs: 7 });
  events.set("elsewhere", genuine);
  events.set("nothing", "no event" as never);
  expect(heard).toEqual([early]);
  events.set(eventKey(genuine), genuine);
  expect(heard).toEqual([early, genuine]);
});

it("takes nothing that nobody may say, whatever program its author has", async () => {
  const mesh = await Mesh.open({ id: "a" });
  onTestFinished(() => mesh.close());
  const events = mesh.map<ChatEvent>("chat");
  const heard: ChatEvent[] = [];
  new SharedLog(events, isGenuine).follow((event) => heard.push(event));
  const mallory = Identity.create();
  const { text: _text, ...told } = said("hello", mallory) as Message;
  const hostile: ChatEvent[] = [
    { ...told, kind: "message", text: "a\u202eb" },
    { ...told, kind: "joined", seq: 2, name: "nice1 (away)" },
    { ...told, kind: "named", seq: 3, name: "\u001b[2J" },
  ];
  const allowed: ChatEvent = { ...told, kind: "joined", seq: 4, name: "nice1" };
  for (const event of [...hostile, allowed]) events.set(eventKey(event), mallory.sign(event));
  expect(heard).toEqual([mallory.sign(allowed)]);
});

it("knows a participant again by its key", () => {
  const alice = Identity.create();
  const again = Identity.from(alice.pem);
  expect(again.id).toBe(alice.id);
  expect(isGenuine(said("hello", again))).toBe(true);
});
