/** Tests that the shared log ignores forged, modified and invalid events. */
import { expect, it, onTestFinished } from "vitest";

import { decide } from "../../../../apps/chat/core/decide.ts";
import { type ChatEvent, eventKey, type Message } from "../../../../apps/chat/core/event.ts";
import { Identity, verifyEvent } from "../../../../apps/chat/core/identity.ts";
import { SharedLog } from "../../../../apps/chat/core/shared_log.ts";
import { generationName } from "../../../../robots/crdt/generations.ts";
import { Mesh } from "../../../../robots/mesh/mesh.ts";

function signedMessage(text: string, by: Identity, signer = by): ChatEvent {
  const author = generationName({ id: by.id, generation: 1 });
  const situation = { author, seq: 0, name: "x", seen: {}, latestMs: 0, nowMs: 1, wallMs: 1 };
  const decision = decide({ kind: "say", text }, situation);
  if (decision.kind === "refused") throw new Error(decision.reason);
  return signer.sign(decision.events[0]!);
}

it("delivers each event once and ignores attempts to forge or overwrite events", async () => {
  const mesh = await Mesh.open({ id: "a" });
  onTestFinished(() => mesh.close());
  const [alice, mallory] = [Identity.create(), Identity.create()];
  const events = mesh.map<ChatEvent>("chat");
  const early = signedMessage("hello", alice);
  events.set(eventKey(early), early);
  const received: ChatEvent[] = [];
  new SharedLog(events, verifyEvent).subscribe((event) => received.push(event));
  expect(received).toEqual([early]);
  events.set(eventKey(early), signedMessage("goodbye", alice));
  const bob = Identity.create();
  const forged = signedMessage("I am bob", bob, mallory);
  events.set(eventKey(forged), forged);
  const genuine = signedMessage("I am bob", bob);
  events.set(eventKey(genuine), { ...genuine, orderMs: 7 });
  events.set("elsewhere", genuine);
  events.set("nothing", "no event" as never);
  expect(received).toEqual([early]);
  events.set(eventKey(genuine), genuine);
  expect(received).toEqual([early, genuine]);
});

it("ignores correctly signed events that violate the text rules", async () => {
  const mesh = await Mesh.open({ id: "a" });
  onTestFinished(() => mesh.close());
  const events = mesh.map<ChatEvent>("chat");
  const received: ChatEvent[] = [];
  new SharedLog(events, verifyEvent).subscribe((event) => received.push(event));
  const mallory = Identity.create();
  const { text: _text, ...header } = signedMessage("hello", mallory) as Message;
  const hostile: ChatEvent[] = [
    { ...header, kind: "message", text: "a\u202eb" },
    { ...header, kind: "joined", seq: 2, name: "nice1 (away)" },
    { ...header, kind: "named", seq: 3, name: "\u001b[2J" },
  ];
  const allowed: ChatEvent = { ...header, kind: "joined", seq: 4, name: "nice1" };
  for (const event of [...hostile, allowed]) events.set(eventKey(event), mallory.sign(event));
  expect(received).toEqual([mallory.sign(allowed)]);
});

it("restores an identity from its PEM private key", () => {
  const alice = Identity.create();
  const restored = Identity.from(alice.pem);
  expect(restored.id).toBe(alice.id);
  expect(verifyEvent(signedMessage("hello", restored))).toBe(true);
});
