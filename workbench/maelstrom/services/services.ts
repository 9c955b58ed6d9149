/**
 * Attaches the built-in services to a run's network.
 *
 * Requests are handled synchronously on delivery, so a slow workbench cannot make a service staler
 * than intended. Only network latency applies, and variable latency may reorder responses to
 * concurrent requests. The journal records the time of each request and response.
 *
 * @module
 */
import { hash32, KeyedRandom } from "../../../lib/random.ts";
import type { Envelope } from "../network/envelope.ts";
import type { Network } from "../network/network.ts";
import { LinKv } from "./lin_kv.ts";
import { LinTso } from "./lin_tso.ts";
import { LwwKv } from "./lww_kv.ts";
import { type AccessListener, SeqKv } from "./seq_kv.ts";
import type { Service } from "./service.ts";

type ServiceFactory = (options: ServicesOptions) => Service;

const FACTORIES: ReadonlyMap<string, ServiceFactory> = new Map<string, ServiceFactory>([
  ["lin-kv", () => new LinKv()],
  ["seq-kv", ({ onSeqKvAccess }) => new SeqKv(onSeqKvAccess)],
  ["lww-kv", () => new LwwKv()],
  ["lin-tso", () => new LinTso()],
]);

/** Network addresses of the services. */
export const SERVICES: readonly string[] = [...FACTORIES.keys()];

/**
 * Size of the hash table that counts requests per sender. Must be a power of two. Senders that
 * collide still get separate random streams.
 */
const COUNTER_SLOTS = 1024;

export interface ServicesOptions {
  readonly network: Pick<Network, "attach" | "send">;
  /** Random choices are derived from this seed, the service, the sender and the request count. */
  readonly seed: string;
  readonly onSeqKvAccess?: AccessListener;
}

/** Creates empty services and attaches them to the network. */
export function attachServices(options: ServicesOptions): void {
  const { network, seed } = options;
  const random = new KeyedRandom(`${seed}:services`);
  for (const [name, create] of FACTORIES) {
    const service = create(options);
    const salt = hash32(name);
    // Count each sender's requests in a fixed-size table. This bounds memory use even if nodes make
    // up sender names.
    const counts = new Uint32Array(COUNTER_SLOTS);
    const deliver = (request: Envelope): void => {
      const { src, body } = request;
      // Ignore a request that claims to come from a service. Services never send requests, and
      // responding would start an infinite loop.
      if (FACTORIES.has(src)) return;
      const sender = hash32(src);
      const count = counts[sender & (COUNTER_SLOTS - 1)]!++;
      random.select(salt, sender, count);
      const response = service.handle(request, random.next);
      // Respond even if the request has no `msg_id`, as Maelstrom does. Some node programs
      // recognize responses by their type alone.
      const replyTo = body.msg_id === undefined ? {} : { in_reply_to: body.msg_id };
      network.send({ src: name, dest: src, body: { ...response, ...replyTo } });
    };
    network.attach(name, { kind: "service", deliver });
  }
}
