/**
 * Possible outcomes of a message delivery.
 *
 * @module
 */

/**
 * All delivery outcomes. Recordings store an outcome as its index in this array. The entries from
 * `loss` onward are reasons for dropping a message.
 */
export const DELIVERY_OUTCOMES = [
  "sent",
  "received",
  "duplicated",
  "in flight",
  "unreported",
  "loss",
  "cut",
  "down",
  "gone",
  "refused",
  "corrupted",
] as const;

/**
 * Outcome of one copy of a message. `in flight` means that the run ended before the copy arrived.
 * `unreported` takes its place for real processes, which may have received a copy without saying so.
 */
export type DeliveryOutcome = (typeof DELIVERY_OUTCOMES)[number];

export function isLost(outcome: DeliveryOutcome): boolean {
  return DELIVERY_OUTCOMES.indexOf(outcome) >= DELIVERY_OUTCOMES.indexOf("loss");
}

const DESCRIPTIONS: Readonly<Record<DeliveryOutcome, string>> = {
  sent: "sent",
  received: "received",
  duplicated: "duplicated",
  loss: "dropped at random",
  cut: "dropped by a partition",
  down: "dropped because the receiver was down",
  gone: "dropped because the receiver is unknown",
  refused: "rejected by the receiver",
  corrupted: "corrupted on the way",
  unreported: "no receipt was reported",
  "in flight": "still in flight when the run ended",
};

export function describeOutcome(outcome: DeliveryOutcome): string {
  return DESCRIPTIONS[outcome];
}
