/**
 * Pushes commits (batches of local writes) to peers. If the node has at most `fanout` peers, it
 * sends each commit to all of them. Otherwise the members form a tree, and each forwards the commit
 * to its children. If a child is unreachable, is suspected of having failed or has fallen behind,
 * its parent also sends the commit to that child's children.
 *
 * @module
 */
import type { Page } from "../dots/delta.ts";
import type { Environment } from "../../lib/environment.ts";
import { sizeOf } from "./channel.ts";
import type { Partners } from "./partners.ts";
import { SendWindow } from "./send_window.ts";

/**
 * Maximum number of pages in a pushed commit, about 1 MiB. A larger commit is not pushed, and peers
 * pull it at their own pace instead.
 */
const PUSH_PAGES_MAX = 32;

export interface BroadcasterEffects {
  push(peers: readonly string[], root: string, pages: readonly Page[]): void;
  sendCheckpoint(peer: string, offset: number): void;
  /** Called when a backlog may have shrunk or a peer may have stalled. */
  onBacklogChange(): void;
}

export class Broadcaster {
  readonly #environment: Environment;
  readonly #partners: Partners;
  readonly #effects: BroadcasterEffects;
  readonly #windows = new Map<string, SendWindow>();

  constructor(environment: Environment, partners: Partners, effects: BroadcasterEffects) {
    this.#environment = environment;
    this.#partners = partners;
    this.#effects = effects;
  }

  /** The largest backlog of any peer. */
  get backlogBytes(): number {
    return Math.max(0, ...Array.from(this.#windows.values(), ({ backlogBytes }) => backlogBytes));
  }

  /** Calls {@linkcode SendWindow.trackBacklog} for each peer. */
  trackBacklogs(): (() => number)[] {
    return Array.from(this.#windows.values(), (window) => window.trackBacklog());
  }

  windowOf(peer: string): SendWindow | undefined {
    return this.#windows.get(peer);
  }

  /** Sends or forwards a commit made by `root`. Consumes `commit` only as far as necessary. */
  broadcast(root: string, commit: Iterable<Page>): void {
    const peers = this.#partners.childrenFor(root);
    if (peers.length === 0) return;
    const pages = Iterator.from(commit).take(PUSH_PAGES_MAX).toArray();
    const sizeBytes = sizeOf(pages);
    const recipients: string[] = [];
    for (const peer of peers) {
      // Anti-entropy brings the commit to an unreachable peer through the other members.
      if (!this.#partners.isReachable(peer)) {
        peers.push(...this.#partners.childrenFor(root, peer));
        continue;
      }
      const window = this.#windows.get(peer) ?? this.#openWindow(peer);
      const isSuspect = this.#partners.isSuspect(peer);
      window.setSuspect(isSuspect);
      const isSkipped = window.isFull || !pages.at(-1)!.isLast;
      if (isSkipped) window.onSkipped(sizeBytes);
      else recipients.push(peer);
      if (isSkipped || isSuspect) peers.push(...this.#partners.childrenFor(root, peer));
    }
    if (recipients.length > 0) this.#effects.push(recipients, root, pages);
    for (const peer of recipients) this.#windows.get(peer)?.onPushed(sizeBytes);
  }

  /** Forgets the backlog of a peer that has failed, left, restarted or become unreachable. */
  remove(peer: string): void {
    this.#windows.get(peer)?.close();
    this.#windows.delete(peer);
    this.#effects.onBacklogChange();
  }

  #openWindow(peer: string): SendWindow {
    const window = new SendWindow(this.#environment, {
      sendCheckpoint: (offset) => this.#effects.sendCheckpoint(peer, offset),
      peerCount: () => this.#windows.size,
      onChange: () => this.#effects.onBacklogChange(),
    });
    this.#windows.set(peer, window);
    return window;
  }
}
