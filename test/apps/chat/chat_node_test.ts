/** Tests the startup, disk failures and name conflicts of `ChatNode` in virtual time. */
import { expect, it } from "vitest";

import { messagesOf, simulateChat } from "../../support/simulated_chat.ts";

it("orders a newcomer with a slow clock after the history, without waiting for unused seeds", () =>
  simulateChat(async (chat) => {
    const alice = await chat.join("alice", ["bob", "unused"]);
    chat.host("bob").clockSkewMs = -3_600_000;
    const startMs = chat.nowMs();
    const bob = await chat.join("bob", ["alice", "unused"]);
    expect(chat.nowMs() - startMs).toBeLessThan(300);
    expect(bob.chat.conversation.now.timeline).toMatchObject([
      { name: "alice" },
      { name: "bob", seen: { [alice.chat.author]: 1 } },
    ]);
  }));

it("reports a disk failure once and persists the backlog when the disk recovers", () =>
  simulateChat(async (chat) => {
    const alice = await chat.join("alice");
    const host = chat.host("alice");
    host.disk.capacityBytes = 0;
    await alice.execute({ kind: "say", text: "hello" });
    expect(alice.isPersisting).toBe(false);
    expect(chat.notices.splice(0).at(-1)).toMatch(/^cannot persist 1 record yet: .*ENOSPC/);
    await chat.sleep(60_000);
    host.disk.capacityBytes = Infinity;
    await chat.sleep(11_000);
    expect(chat.notices).toEqual(["the disk has recovered and the history is persisted again"]);
    host.powerCut();
    const restarted = await chat.join("alice");
    expect([restarted.mesh.id, messagesOf(restarted)]).toEqual([alice.mesh.id, ["hello"]]);
  }));

it("persists the backlog on close if the disk has just recovered", () =>
  simulateChat(async (chat) => {
    const alice = await chat.join("alice");
    const host = chat.host("alice");
    host.disk.capacityBytes = 0;
    await alice.execute({ kind: "say", text: "hello" });
    host.disk.capacityBytes = Infinity;
    await alice.close();
    host.powerCut();
    expect(messagesOf(await chat.join("alice"))).toEqual(["hello"]);
  }));

it("refuses a message without recording it after a name conflict", () =>
  simulateChat(async (chat) => {
    await chat.join("alice", ["copy"]);
    const undo = chat.network.drop(() => true);
    chat.host("copy").disk.restore(chat.host("alice").disk.copy());
    const copy = await chat.join("copy", ["alice"]);
    undo();
    await chat.until(() => chat.notices.length > 0, 60_000);
    expect(await copy.execute({ kind: "say", text: "hello" })).toMatchObject({ kind: "refused" });
    expect(messagesOf(copy)).toEqual([]);
  }));

it("rejects a corrupt private key and releases the directory", () =>
  simulateChat(async (chat) => {
    const { disk } = chat.host("alice");
    disk.restore(new Map([["/data/identity.pem", Buffer.from("garbage")]]));
    await expect(chat.join("alice")).rejects.toMatchObject({ code: "ERR_STORAGE_CORRUPT" });
    expect(disk.handleCount).toBe(0);
  }));

it("resolves flush only once a peer has the message", () =>
  simulateChat(async (chat) => {
    const alice = await chat.join("alice");
    const bob = await chat.join("bob", ["alice"]);
    alice.mesh.partition("all");
    await alice.execute({ kind: "say", text: "hello" });
    chat.after(2000, () => alice.mesh.partition([]));
    await alice.flush();
    expect(messagesOf(bob)).toEqual(["hello"]);
  }));

it("keeps a newcomer's fast clock out of the timestamps of all events", () =>
  simulateChat(async (chat) => {
    const ann = await chat.join("ann");
    await chat.sleep(5000);
    chat.host("bob").clockSkewMs = 365 * 86_400_000;
    const bob = await chat.join("bob", ["ann"]);
    for (const node of [bob, ann]) {
      await node.execute({ kind: "say", text: "hello" });
      await chat.sleep(1000);
    }
    const trueMs = chat.host("reference").spawn().platform.wallMs();
    expect(ann.chat.conversation.events.map(({ orderMs }) => orderMs < trueMs)).toEqual([
      true,
      true,
      true,
      true,
    ]);
  }));

it("shows a participant behind a broken link as unreachable until the link recovers", () =>
  simulateChat(async (chat) => {
    const alice = await chat.join("alice");
    const bob = await chat.join("bob", ["alice"]);
    await chat.join("carol", ["alice"]);
    const viewOfBob = () => alice.view().participants.find(({ id }) => id === bob.mesh.id);
    bob.mesh.partition([alice.mesh.id]);
    await chat.sleep(30_000);
    expect(viewOfBob()).toMatchObject({ status: "unreachable" });
    bob.mesh.partition([]);
    await chat.sleep(5000);
    expect(viewOfBob()).toMatchObject({ status: "online" });
  }));
