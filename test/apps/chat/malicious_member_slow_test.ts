/** Tests in virtual time that a member with the cluster key cannot remove messages or take names. */
import { expect, it } from "vitest";

import type { ChatNode } from "../../../apps/chat/chat_node.ts";
import { encodeEntry } from "../../../apps/chat/core/event_set.ts";
import { ATTACKS } from "../../simulation/chat/malicious_member.ts";
import { messagesOf, simulateChat } from "../../support/simulated_chat.ts";

function labelsAt(node: ChatNode, ids: readonly string[]): (string | undefined)[] {
  const { participants } = node.view();
  return ids.map((id) => participants.find((each) => each.id === id)?.label);
}

function suffixed(id: string): string {
  return `alice#${id.slice(0, 12)}`;
}

it.each(ATTACKS)("delivers the same history to members and newcomers after attack %s", (attack) =>
  simulateChat(async (chat) => {
    const alice = await chat.join("alice");
    const bob = await chat.join("bob", ["alice"]);
    const mallory = await chat.infiltrate("alice");
    // Bob receives the forgery before the genuine message.
    bob.mesh.partition([alice.mesh.id]);
    await alice.execute({ kind: "say", text: "first" });
    mallory.attack(attack, alice.chat.conversation.events.at(-1)!);
    await chat.sleep(1000);
    expect(messagesOf(bob)).toEqual([]);
    bob.mesh.partition([]);
    await alice.execute({ kind: "say", text: "second" });
    const carol = await chat.join("carol", ["mallory"]);
    await chat.sleep(15_000);
    for (const node of [alice, bob, carol]) {
      expect(messagesOf(node).sort()).toEqual(["first", "second"]);
      expect(node.chat.conversation.now.timeline).toEqual(alice.chat.conversation.now.timeline);
    }
  }),
);

it("keeps a known name across restarts, while a newcomer shows both claims with suffixes", () =>
  simulateChat(async (chat) => {
    const alice = await chat.join("alice");
    const bob = await chat.join("bob", ["alice"]);
    const mallory = await chat.infiltrate("alice");
    mallory.attack("claimName", alice.chat.conversation.events[0]!);
    await chat.sleep(1000);
    const carol = await chat.join("carol", ["alice"]);
    await chat.sleep(5000);
    const ids = [alice.mesh.id, mallory.id];
    const known = ["alice", suffixed(mallory.id)];
    const expected = [known, known, ids.map(suffixed)];
    expect([alice, bob, carol].map((node) => labelsAt(node, ids))).toEqual(expected);
    for (const [i, name] of ["alice", "bob", "carol"].entries()) {
      chat.host(name).powerCut();
      expect(labelsAt(await chat.join(name), ids)).toEqual(expected[i]);
    }
  }));

it("does not bind a claim that reaches a newcomer ahead of the history", () =>
  simulateChat(async (chat) => {
    const alice = await chat.join("alice");
    const mallory = await chat.infiltrate("alice");
    const heal = chat.network.drop(({ from, to }) => from === "alice" && to === "bob");
    const bob = await chat.join("bob", ["mallory"]);
    mallory.attack("claimName", alice.chat.conversation.events[0]!);
    await chat.sleep(2000);
    const ids = [alice.mesh.id, mallory.id];
    expect(labelsAt(bob, ids)).toEqual([undefined, "alice"]);
    heal();
    await chat.sleep(15_000);
    expect(labelsAt(bob, ids)).toEqual(ids.map(suffixed));
  }));

it("delivers a message whose author has seen many invented authors", () =>
  simulateChat(async (chat) => {
    const alice = await chat.join("alice");
    const mallory = await chat.infiltrate("alice");
    for (let i = 0; i < 100; i++)
      mallory.channel.send(alice.mesh.id, "push", [encodeEntry(mallory.signJoin("mallory"))]);
    await chat.sleep(1000);
    expect(alice.chat.conversation.events).toHaveLength(101);
    await alice.execute({ kind: "say", text: "hello" });
    const bob = await chat.join("bob", ["alice"]);
    await chat.sleep(10_000);
    expect(messagesOf(bob)).toEqual(["hello"]);
  }));
