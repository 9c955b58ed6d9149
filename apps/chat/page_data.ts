/**
 * Data that the chat page receives from its server.
 *
 * @module
 */

/** Chat state sent to the page. */
export interface ChatSnapshot {
  /** The participants who have not left, including unreachable ones. */
  readonly participants: readonly {
    readonly id: string;
    readonly label: string;
    readonly state: string;
  }[];
  readonly rows: readonly ChatRow[];
  /** Number of earlier rows that `rows` leaves out. */
  readonly omittedCount: number;
  /** Status line showing whether any messages are missing. */
  readonly summary: string;
}

export interface ChatRow {
  /** Identifies the row across snapshots. */
  readonly key: string;
  /** Time the message was sent. Empty if the row is a placeholder for missing messages. */
  readonly time: string;
  readonly author: string;
  readonly text: string;
  readonly isStable: boolean;
  /**
   * Delivery status for each participant. Empty if the row is a placeholder for missing messages.
   */
  readonly deliveries: readonly DeliveryStatus[];
}

export type DeliveryStatus = "received" | "missing" | "unknown";
