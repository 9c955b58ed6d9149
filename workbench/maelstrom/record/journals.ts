/**
 * Forwards network events to multiple journals.
 *
 * @module
 */
import type { NetworkJournal } from "../network/envelope.ts";

export function combineJournals(journals: readonly NetworkJournal[]): NetworkJournal {
  return {
    sent(envelope, atNs) {
      for (const journal of journals) journal.sent(envelope, atNs);
    },
    received(envelope, atNs) {
      for (const journal of journals) journal.received(envelope, atNs);
    },
    lost(envelope, atNs, reason) {
      for (const journal of journals) journal.lost(envelope, atNs, reason);
    },
    duplicated(envelope, atNs) {
      for (const journal of journals) journal.duplicated(envelope, atNs);
    },
  };
}
