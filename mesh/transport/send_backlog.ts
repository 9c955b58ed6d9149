/**
 * Measures backpressure: for each peer, the total size of the messages whose `send()` has not
 * resolved yet.
 *
 * @module
 */

export class SendBacklog {
  readonly #bytesByPeer = new Map<string, number>();
  readonly #bytesMax: number;

  /** @param bytesMax A peer with a larger backlog is congested. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  isCongested(peer: string): boolean {
    return (this.#bytesByPeer.get(peer) ?? 0) > this.#bytesMax;
  }

  /** Counts a message until `sent` settles. Passes a rejection to `onError`. */
  track(
    peer: string,
    sizeBytes: number,
    sent: Promise<void>,
    onError: (error: unknown) => void,
  ): void {
    const release = (): void => this.#add(peer, -sizeBytes);
    this.#add(peer, sizeBytes);
    sent.then(release, (error: unknown) => {
      release();
      onError(error);
    });
  }

  #add(peer: string, sizeBytes: number): void {
    const totalBytes = (this.#bytesByPeer.get(peer) ?? 0) + sizeBytes;
    if (totalBytes === 0) this.#bytesByPeer.delete(peer);
    else this.#bytesByPeer.set(peer, totalBytes);
  }
}
