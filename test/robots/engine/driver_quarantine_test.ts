/** Tests that the driver quarantines invalid sync messages and keeps running. */
import { onTestFinished, expect, test } from "vitest";
import { GSet } from "../../../crdt/types/g_set.ts";
import { robotId } from "../../../lib/ids.ts";
import { emptyDraft } from "../../../robots/engine/message.ts";
import { seededRandom } from "../../../lib/random.ts";
import { Robot } from "../../../robots/engine/robot.ts";
import { Roster } from "../../../robots/engine/roster.ts";
import { SYNC_CODEC, StateReplica } from "../../../crdt/gossip/state_replica.ts";
import { Driver } from "../../../robots/engine/driver.ts";
import { encodeMessage } from "../../../robots/engine/envelope.ts";
import { EventBuffer } from "../../../lib/events.ts";
import { MemoryNetwork } from "../../../lib/transport/memory_network.ts";
import { eventually } from "../../support/eventually.ts";

test("quarantines an invalid message, records the reason, and processes the next message", async () => {
  const [a, b] = [robotId("a"), robotId("b")];
  const network = new MemoryNetwork();
  const set = new GSet();
  const robot = new Robot({
    id: a,
    generation: 1,
    replica: new StateReplica(set, {}),
    quietMs: 9,
    nowMs: 0,
  });
  robot.setPeers(new Roster([a, b]));
  const quarantined: [string, Uint8Array][] = [];
  const fail = (problem: unknown): void =>
    void quarantined.push([String(problem), new Uint8Array()]);
  const driver = new Driver({
    robot,
    codec: SYNC_CODEC,
    transport: network.transport(a),
    now: () => 1,
    random: seededRandom("a"),
    events: new EventBuffer(a, 1, "here"),
    quarantine: (bytes, reason) => void quarantined.push([reason, Uint8Array.from(bytes)]),
    done: () => {},
    panic: fail,
    failed: fail,
  });
  await driver.start();
  onTestFinished(() => driver.stop());
  const peer = network.transport(b);
  const send = async (seq: number, update: Uint8Array): Promise<Uint8Array> => {
    const draft = emptyDraft<undefined, Uint8Array>();
    const bytes = encodeMessage({ ...draft, from: b, generation: 1, seq, update }, SYNC_CODEC);
    await peer.send(a, bytes);
    return bytes;
  };
  const garbage = await send(1, Uint8Array.of(7, 1, 9, 9));
  await eventually(() => quarantined.length > 0);
  expect(quarantined).toEqual([["malformed", Uint8Array.from(garbage)]]);
  // A valid RIBLT message with one three-byte entry, the element "hi".
  await send(2, Uint8Array.of(7, 1, 1, 3, 2, 104, 105));
  await eventually(() => set.has("hi"));
  expect(quarantined).toHaveLength(1);
});
