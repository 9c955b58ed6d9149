/** Tests in virtual time how fast a backlog of local events is acknowledged. */
import { expect, it } from "vitest";

import { messagesOf, simulateChat } from "../../../support/simulated_chat.ts";

it("flushes a backlog of several retransmission windows in one round", () =>
  simulateChat(async (chat) => {
    const alice = await chat.join("alice");
    for (let i = 0; i < 800; i++) alice.chat.execute({ kind: "say", text: `message ${i}` });
    await chat.sleep(100);
    const flushed = alice.flush().then(() => true);
    const timeout = chat.sleep(1200).then(() => false);
    const bob = await chat.join("bob", ["alice"]);
    expect(await Promise.race([timeout, flushed])).toBe(true);
    await chat.sleep(1000);
    expect(messagesOf(bob)).toHaveLength(800);
  }));
