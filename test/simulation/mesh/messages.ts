/**
 * The workload and the checks for application messages.
 *
 * @module
 */
import { isDeepStrictEqual } from "node:util";
import { type Random, randomBelow } from "../../../lib/random.ts";
import type { MeshMessage } from "../../../mesh/mod.ts";
import { unreachablePeersOf } from "../deployment/links.ts";
import type { WorkloadContext } from "../deployment/workload.ts";
import type { MeshClient } from "./client.ts";
import { pick } from "./updates.ts";

const TOPICS = ["news", "ü/chat"];

/** Padding that makes a message span several frames, and padding that exceeds the send window. */
const LARGE_BYTES = 70_000;
const HUGE_BYTES = 400_000;

/** Time allowed for delivery without faults. It includes the wait for a gap that a fault has left. */
const DELIVERY_MS = 15_000;

/** Share of the datagrams that the final check drops, so that frames overtake each other. */
const LOSS_RATE = 0.1;

/** The value of a message. Serial numbers increase across all nodes and restarts. */
type Payload = [serial: number, padding: string];

interface SentMessage {
  readonly from: string;
  /** The addressee, unless the message was published. */
  readonly to: string | undefined;
  readonly topic: string;
  readonly paddingBytes: number;
  /** IDs of the nodes that have received the message, in any generation. */
  readonly receivers: Set<string>;
}

export class MessageOracle {
  readonly #context: WorkloadContext<MeshClient>;
  /** Indexed by serial number. */
  readonly #sent: SentMessage[] = [];

  constructor(context: WorkloadContext<MeshClient>) {
    this.#context = context;
  }

  /** Checks every message that a new generation receives. */
  subscribe({ id, mesh, fail }: MeshClient): void {
    const firstSerial = this.#sent.length;
    const latestBySender = new Map<string, number>();
    const check = ({ topic, value, from }: MeshMessage<Payload>): void => {
      const [serial] = value;
      const sent = this.#sent[serial];
      const isIntact =
        sent?.from === from &&
        sent.topic === topic &&
        (sent.to ?? id) === id &&
        isDeepStrictEqual(value, payloadOf(serial, sent.paddingBytes));
      const name = `message ${serial} from ${from}`;
      if (!isIntact) return fail("message_integrity", `received ${name}, which was not sent to it`);
      if (sent.receivers.has(id)) return fail("message_at_most_once", `received ${name} again`);
      if (serial < firstSerial)
        return fail("message_at_most_once", `received ${name}, which is older than its process`);
      const latest = latestBySender.get(from) ?? -1;
      if (serial < latest) return fail("message_order", `received ${name} after message ${latest}`);
      sent.receivers.add(id);
      latestBySender.set(from, serial);
      this.#context.count("messages delivered");
    };
    for (const topic of TOPICS) {
      // The first listener overwrites its value, which the second one must not notice.
      mesh.subscribe<Payload>(topic, ({ value }) => void value.fill(-1));
      mesh.subscribe(topic, check);
    }
  }

  /** Sends a few messages, also to members that have failed. */
  operate(client: MeshClient, random: Random): void {
    for (let count = randomBelow(random, 3); count > 0; count--) {
      const to = random() < 0.5 ? pick([client, ...client.mesh.peers], random).id : undefined;
      const paddingBytes = to !== undefined && random() < 0.1 ? LARGE_BYTES : 0;
      this.#send(client, to, pick(TOPICS, random), paddingBytes);
    }
  }

  /** Checks that connected nodes receive every message, even if the network loses datagrams. */
  async checkDelivery(clients: readonly MeshClient[]): Promise<void> {
    const { cluster, random } = this.#context;
    const sender = pick(clients, random);
    const addressee = pick(clients, random);
    const firstSerial = this.#sent.length;
    const isLossy = random() < 0.5;
    const heal = cluster.network.drop(() => isLossy && random() < LOSS_RATE);
    for (let round = 0; round < 10; round++) {
      this.#send(sender, undefined, pick(TOPICS, random), 0);
      this.#send(sender, addressee.id, pick(TOPICS, random), round === 8 ? HUGE_BYTES : 0);
      await cluster.sleep(5);
    }
    heal();
    const lacking = (): MeshClient | undefined =>
      clients.find(({ id }) =>
        this.#sent
          .slice(firstSerial)
          .some(({ to = id, receivers }) => to === id && !receivers.has(id)),
      );
    await cluster.until(() => lacking() === undefined, DELIVERY_MS);
    lacking()?.fail("message_delivery", `missed a message from ${sender.id} while connected`);
  }

  #send(client: MeshClient, to: string | undefined, topic: string, paddingBytes: number): void {
    const { id, mesh, livePeers, note, fail } = client;
    const serial = this.#sent.push({ from: id, to, topic, paddingBytes, receivers: new Set() }) - 1;
    const value = payloadOf(serial, paddingBytes);
    note(`sends message ${serial} to ${to ?? "all members"}`);
    const unreachable = unreachablePeersOf(mesh);
    const expected = (to === undefined ? livePeers : [to]).filter(
      (peer) => peer !== id && (!livePeers.includes(peer) || unreachable.includes(peer)),
    );
    const { dropped } = to === undefined ? mesh.publish(topic, value) : mesh.send(to, topic, value);
    const actual = dropped.map((drop) => drop.id);
    if (!isDeepStrictEqual(actual.toSorted(), expected.toSorted()))
      fail(
        "message_delivery",
        `dropped message ${serial} for [${actual.join()}], expected [${expected.join()}]`,
      );
  }
}

function payloadOf(serial: number, paddingBytes: number): Payload {
  return [serial, "".padEnd(paddingBytes, `${serial} `)];
}
