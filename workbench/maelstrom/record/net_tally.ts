/**
 * Counts messages the way Maelstrom does (doc/results.md). Dropped messages count as sent, and
 * services count as servers. Messages to unknown receivers are excluded.
 *
 * @module
 */
import type { Envelope, NetworkJournal, EnvelopeLossReason } from "../network/envelope.ts";
import type { NetCounts, NetStats } from "./record.ts";

/** A {@linkcode NetworkJournal} that counts messages without storing them. */
export class NetTally implements NetworkJournal {
  readonly #clients = { sent: 0, received: 0 };
  readonly #servers = { sent: 0, received: 0 };
  /**
   * ID of the message that was just sent, or `undefined` if the most recent event was not a send.
   */
  #justSent: number | undefined;

  sent(envelope: Envelope): void {
    this.#sideOf(envelope).sent += 1;
    this.#justSent = envelope.id;
  }

  received(envelope: Envelope): void {
    this.#sideOf(envelope).received += 1;
    this.#justSent = undefined;
  }

  lost(envelope: Envelope, _atNs: number, reason: EnvelopeLossReason): void {
    // Do not count a message that was dropped immediately because its receiver is unknown. If the
    // receiver disconnected after the message was sent, the message still counts.
    if (reason === "gone" && envelope.id === this.#justSent) this.#sideOf(envelope).sent -= 1;
    this.#justSent = undefined;
  }

  /** Duplicates do not count as additional sends. */
  duplicated(): void {
    this.#justSent = undefined;
  }

  stats(): NetStats {
    const clients = this.#clients;
    const servers = this.#servers;
    const all = {
      sent: clients.sent + servers.sent,
      received: clients.received + servers.received,
    };
    return { all: countsOf(all), clients: countsOf(clients), servers: countsOf(servers) };
  }

  #sideOf(envelope: Envelope): Side {
    return involvesClient(envelope) ? this.#clients : this.#servers;
  }
}

/** Returns whether a name is a client name: `c` followed by digits. */
export function isClient(name: string): boolean {
  return CLIENT.test(name);
}

function involvesClient({
  src,
  dest,
  writer = src,
}: Pick<Envelope, "src" | "dest" | "writer">): boolean {
  return isClient(writer) || isClient(dest);
}

/** Returns messages per invoked operation, or `undefined` if there were no operations. */
export function messagesPerOperation(counts: NetCounts, invocations: number): number | undefined {
  return invocations === 0 ? undefined : counts.msgCount / invocations;
}

const CLIENT = /^c\d+$/;

interface Side {
  sent: number;
  received: number;
}

/**
 * Converts the totals to Maelstrom's format. Every sent message has a unique ID, so `msgCount`
 * equals `sendCount`.
 */
function countsOf({ sent, received }: Side): NetCounts {
  return { sendCount: sent, recvCount: received, msgCount: sent };
}
