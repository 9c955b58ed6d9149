/**
 * Tests the chat's completeness status and the experiments of docs/mesh/examples.md in virtual time.
 */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";

import { completenessText } from "../../../apps/chat/screen.ts";
import { ChatShell } from "../../../cli/chat/shell.ts";
import { messagesOf, simulateChat } from "../../support/simulated_chat.ts";

/** Enough time to detect a failure or to recover from one. */
const SETTLE_MS = 12_000;
const STABLE = "stable: no known gaps";

function statusOf({ node }: ChatShell): string {
  return completenessText(node.view());
}

it.each([
  ["/partition", "alice, carol are unreachable"],
  ["/partition alice", "alice is unreachable"],
])("reports unknown completeness from %s until the sync after /heal", (command, reason) =>
  simulateChat(async (chat) => {
    const alice = new ChatShell(await chat.join("alice"));
    const bob = new ChatShell(await chat.join("bob", ["alice"]));
    await chat.join("carol", ["alice"]);
    await chat.sleep(SETTLE_MS);
    expect(statusOf(bob)).toBe(STABLE);
    await bob.execute(command);
    expect(statusOf(bob)).toBe(`completeness unknown: ${reason}`);
    await alice.execute("first");
    await chat.sleep(SETTLE_MS);
    expect(await bob.execute("/gaps")).toEqual([`completeness unknown: ${reason}`]);
    await bob.execute("/heal");
    expect(statusOf(bob)).toMatch(/^completeness unknown/);
    await chat.until(() => statusOf(bob) === STABLE, SETTLE_MS);
    expect(messagesOf(bob.node)).toEqual(["first"]);
  }),
);

it("reports unknown completeness before the first sync and after a peer crashes", () =>
  simulateChat(async (chat) => {
    const alice = new ChatShell(await chat.join("alice", ["bob"]));
    await chat.sleep(SETTLE_MS);
    expect(statusOf(alice)).toBe("completeness unknown: no peer is reachable");
    const statuses: string[] = [];
    alice.node.mesh.on("peer", () => statuses.push(statusOf(alice)));
    await chat.join("bob", ["alice"]);
    await chat.until(() => statusOf(alice) === STABLE, SETTLE_MS);
    expect(statuses).toEqual(["completeness unknown: waiting to sync with 1 peer"]);
    chat.host("bob").powerCut();
    await chat.sleep(SETTLE_MS);
    expect(statusOf(alice)).toBe("completeness unknown: bob is unreachable");
  }));

it("stays stable after a participant leaves", () =>
  simulateChat(async (chat) => {
    const alice = new ChatShell(await chat.join("alice"));
    await chat.join("bob", ["alice"]);
    const carol = await chat.join("carol", ["alice"]);
    await carol.execute({ kind: "leave" });
    await carol.flush();
    await carol.close();
    await chat.sleep(SETTLE_MS);
    expect(statusOf(alice)).toBe(STABLE);
  }));

it("shows the documented status after each step of the gap recipe, in every sample", () =>
  simulateChat(async (chat) => {
    const guide = readFileSync(new URL("../../../docs/mesh/examples.md", import.meta.url), "utf8");
    const steps = [...guide.matchAll(/^\| (alice|bob) \| `(.+?)` \| `(.+?)` \|$/gm)];
    expect(steps).toHaveLength(4);
    const alice = new ChatShell(await chat.join("alice"));
    const bob = new ChatShell(await chat.join("bob", ["alice"]));
    for (const [, user, line, status] of steps) {
      await (user === "alice" ? alice : bob).execute(line!);
      await chat.sleep(5000);
      for (let sample = 0; sample < 120; sample++) {
        expect(statusOf(bob)).toBe(status);
        await chat.sleep(100);
      }
    }
    expect(messagesOf(bob.node)).toEqual(["first", "second"]);
  }));

it.each(["moderation", "intake", "projections", "persistence"])(
  "restarts the %s worker after /crash without losing or duplicating a message",
  (name) =>
    simulateChat(async (chat) => {
      const alice = new ChatShell(await chat.join("alice"));
      await alice.execute("before");
      await alice.execute(`/crash ${name}`);
      let isAcknowledged = false;
      void alice.execute("during").then(() => (isAcknowledged = true));
      await chat.sleep(1000);
      expect(alice.mode).toEqual([`${name} worker is down`]);
      expect(isAcknowledged && messagesOf(alice.node).includes("during")).toBe(false);
      await chat.sleep(SETTLE_MS);
      expect(chat.notices).toEqual([
        `${name} worker failed, restarting: injected crash`,
        `${name} worker restarted`,
      ]);
      expect([alice.mode, messagesOf(alice.node)]).toEqual([[], ["before", "during"]]);
      chat.host("alice").powerCut();
      expect(messagesOf(await chat.join("alice"))).toEqual(["before", "during"]);
    }),
);
