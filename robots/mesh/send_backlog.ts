/**
 * Measures backpressure: the bytes per peer that the transport has not handed off yet.
 *
 * @module
 */

/** A peer with a larger backlog is congested. */
const BACKLOG_BYTES_MAX = 64 * 1024;

export class SendBacklog {
  readonly #bytesByPeer = new Map<string, number>();

  isCongested(peer: string): boolean {
    return (this.#bytesByPeer.get(peer) ?? 0) > BACKLOG_BYTES_MAX;
  }

  /** Counts a message until `sent` settles. Ignores a rejection. */
  track(peer: string, sizeBytes: number, sent: Promise<void>): void {
    const release = (): void => this.#add(peer, -sizeBytes);
    this.#add(peer, sizeBytes);
    sent.then(release, release);
  }

  #add(peer: string, sizeBytes: number): void {
    const totalBytes = (this.#bytesByPeer.get(peer) ?? 0) + sizeBytes;
    if (totalBytes === 0) this.#bytesByPeer.delete(peer);
    else this.#bytesByPeer.set(peer, totalBytes);
  }
}
