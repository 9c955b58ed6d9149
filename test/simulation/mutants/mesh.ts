/**
 * Deliberate bugs in the mesh, its storage and its transport, which the mesh simulation must catch.
 *
 * @module
 */
import type { Mutant } from "./mutant.ts";

/** Equivalents of the three safety bugs of the replication protocol that the dot store replaced. */
const REPLICATION_BUGS: readonly Mutant[] = [
  {
    name: "context-claims-unseen-dots",
    file: "mesh/dots/dot_store.ts",
    find: "{ writer, requires, seq, removed: removedOf(",
    replace: "{ writer, requires: 0, seq, removed: removedOf(",
    description: "a peer that missed a commit marks it as seen when the next one arrives",
  },
  {
    name: "counter-folds-generations",
    file: "mesh/collections/sums.ts",
    find: "add(key: string, amount: number, ttlMs?: number): void {",
    replace: `add(key: string, amount: number, ttlMs?: number): void {
      if (key === "" && this.#amounts.get(key)?.has(this.#store.writer) === false) {
        amount += this.get(key)!;
        this.delete(key);
      }`,
    description: "a new generation takes over earlier contributions, which another one may also do",
  },
  {
    name: "removals-not-persisted",
    file: "mesh/replication/replicator.ts",
    find: "of recordsOf(delta, pages))",
    replace: "of encodeRecords(durable.map((section) => ({ ...section, removed: [] }))))",
    description: "journals a peer's delta without its removals",
  },
  {
    name: "tombstones-needed-for-safety",
    file: "mesh/dots/tombstones.ts",
    find: "exceedsVersions(this.#horizon, context)",
    replace: "false",
    extraEdits: [
      {
        file: "mesh/replication/replicator.ts",
        find: "> TOMBSTONE_IDLE_MS",
        replace: "> 2000",
      },
    ],
    description: "collects tombstones after 2 s, and an absent peer never learns of those deletes",
  },
];

/** Other bugs that the mesh once had. */
const REGRESSIONS: readonly Mutant[] = [
  {
    name: "no-mtu-fallback",
    file: "mesh/transport/datagrams/path_mtu.ts",
    find: "this.#failedRounds += 1;",
    replace: "return;",
    description: "keeps sending large datagrams on a path that drops them",
  },
  {
    name: "idle-ack-storm",
    file: "mesh/transport/datagrams/link.ts",
    find: "if (this.#unacknowledgedCount === 0) return;",
    replace: "",
    description: "leaves the acknowledgment deadline set after a reply carried the acknowledgment",
  },
  {
    name: "udp-port-zero",
    file: "mesh/transport/udp/datagram_socket.ts",
    find: " && port !== 0",
    replace: "",
    extraEdits: [
      {
        file: "mesh/transport/udp/datagram_socket.ts",
        find: "} catch (error) {",
        replace: "} catch (error) { throw error;",
      },
    ],
    description: "throws when it replies to a datagram from port 0",
  },
  {
    name: "delete-not-journaled",
    file: "mesh/replication/replicator.ts",
    find: "this.journal.append(delta);",
    replace: `this.journal.append(
      delta.some(({ entries }) => entries.length > 0)
        ? delta
        : delta.map((section) => ({ ...section, removed: [] })),
    );`,
    description: "journals a commit that only deletes without its removals",
  },
  {
    name: "bit-flip-truncates-journal",
    file: "lib/storage/record_file.ts",
    find: "this.#state = this.#decodeState(header, file.size());",
    replace: `this.#state = this.#decodeState(header, file.size());
      let length = HEADER_BYTES;
      try {
        while (length < this.#state.length) length += FRAME_HEADER_BYTES + this.#bodyAt(length).length;
      } catch {
        this.#state = { ...this.#state, length, torn: "tail" };
      }`,
    description: "treats a corrupt frame as a torn tail and silently drops the rest of the file",
  },
  {
    name: "written-bytes-shared",
    file: "mesh/base/values.ts",
    find: "? new Uint8Array(value)",
    replace: "? value.slice()",
    description: "copies a value with `slice`, which shares the memory of a Buffer",
  },
  {
    name: "returned-bytes-shared",
    file: "mesh/base/values.ts",
    find: "return new Uint8Array(value);",
    replace: "return value;",
    description: "returns the stored bytes without copying them",
  },
];

/** One bug for each major guarantee in docs/mesh/guarantees.md. */
const BROKEN_GUARANTEES: readonly Mutant[] = [
  {
    name: "no-fsync",
    file: "lib/storage/journal_file.ts",
    find: "await this.#execute(this.#commitSteps());",
    replace: 'await this.#execute(this.#commitSteps().filter(({ kind }) => kind !== "sync"));',
    description: "appends to the journal without syncing",
  },
  {
    name: "journal-buffers-in-memory",
    file: "mesh/replication/replica_journal.ts",
    find: "if (!this.#write()) this.syncBatch();",
    replace: "",
    description: "hands records to the operating system only when it syncs them",
  },
  {
    name: "unsynced-frames-ignored",
    file: "lib/storage/record_file.ts",
    find: "(body = this.#validBodyAt(length, size));",
    replace: "lengths.length < 2 && (body = this.#validBodyAt(length, size));",
    description: "a restart ignores the frames that a killed process had written but not synced",
  },
  {
    name: "close-without-handoff",
    file: "mesh/replication/final_handoff.ts",
    find: "replicator.journal !== undefined ||",
    replace: "true ||",
    description: "close() neither waits for a peer nor reports the loss",
  },
  {
    name: "confirm-before-received",
    file: "mesh/replication/replicator.ts",
    find: "delta, () => this.#onConfirm(",
    replace: "[], () => this.#onConfirm(",
    description: "confirms a flush without waiting for the data",
  },
  {
    name: "confirm-before-stored",
    file: "mesh/replication/replicator.ts",
    find: "if (this.journal === undefined) return reply();",
    replace: "if (true) return reply();",
    description: "confirms a flush before the data is on disk",
  },
  {
    name: "joined-by-empty-newcomer",
    file: "mesh/replication/initial_sync.ts",
    find: 'phase === "joined" && hasData',
    replace: "true",
    description: "completes the join after a reply from any peer",
  },
  {
    name: "cursor-skips-late-entries",
    file: "mesh/collections/mesh_log.ts",
    find: "this.#read(next.id,",
    replace: "this.#read([...this.#store.keys(this.#prefix)][next.position - 1]!,",
    description: "applies a cursor to the log order instead of the arrival order",
  },
  {
    name: "listeners-reentered",
    file: "mesh/base/listeners.ts",
    find: "add(deliver: () => void): void {",
    replace: "add(deliver: () => void): void { return deliver();",
    description: "delivers a listener's write before the change that caused it",
  },
  {
    name: "ephemeral-never-dropped",
    file: "mesh/replication/mesh_replica.ts",
    find: "if (this.#hasLiveOwner(writer)) continue;",
    replace: "continue;",
    description: "keeps the ephemeral values of a failed owner",
  },
  {
    name: "merge-without-dependencies",
    file: "mesh/dots/dot_store.ts",
    find: "requires: head,",
    replace: "requires: 0,",
    description: "merges a commit before the commits of other writers that it depends on",
  },
  {
    name: "no-resume-after-full-disk",
    file: "mesh/replication/replica_journal.ts",
    find: "async flush(): Promise<void> {",
    replace:
      'async flush(): Promise<void> { if (this.#isFailing) throw Object.assign(new Error("disk full"), { code: "ENOSPC" });',
    description: "keeps failing after the disk has space again",
  },
  {
    name: "no-reaping",
    file: "mesh/membership/reaper.ts",
    find: "nowMs - sinceMs >= this.#timeoutMs",
    replace: "false",
    description: "never removes failed members",
  },
  {
    name: "death-reports-trusted",
    file: "mesh/membership/membership.ts",
    find: 'status !== "dead" || !this.#table.isLive(id)',
    replace: "true",
    description: "accepts the death reports of a node that returns from isolation",
  },
  {
    name: "reconnects-to-any-node",
    file: "mesh/node/mesh_core.ts",
    find: "this.#transport.reconnect!(id as NodeId, at)",
    replace: "this.#transport.connect!(at)",
    description: "adopts any node that responds at a dead member's address",
  },
  {
    name: "idle-stream-stays-open",
    file: "mesh/transport/datagrams/stream_sender.ts",
    find: ">= IDLE.periodMs",
    replace: ">= Infinity",
    extraEdits: [
      {
        file: "mesh/transport/datagrams/stream.ts",
        find: "const SILENCE_MS_MAX =",
        replace: "const SILENCE_MS_MAX = 1000 *",
      },
    ],
    description: "keeps a TCP connection after the traffic has ended",
  },
  {
    name: "clock-never-recovers",
    file: "mesh/membership/clock_state.ts",
    find: "if (!isSkewed(majorityMs)) return next;",
    replace: "return next;",
    description: "keeps a wrong mesh time although most clocks disagree with it",
  },
];

/** Bugs that appear only while a mesh is being operated. */
const OPERATION_BUGS: readonly Mutant[] = [
  {
    name: "refused-node-joins",
    file: "mesh/discovery/seeds.ts",
    find: "!isRefusal(rejection.reason)",
    replace: "true",
    description: "a node that its seeds refuse starts an empty mesh and becomes ready",
  },
  {
    name: "leaving-peer-confirms",
    file: "mesh/membership/membership.ts",
    find: "startLeaving(): void {",
    replace: "startLeaving(): void { return;",
    description: "nodes that shut down together confirm each other's drain",
  },
  {
    name: "other-version-accepted",
    file: "mesh/transport/datagrams/control.ts",
    find: "return reader.fixed() === crc32(bytes) ? { kind, token, version, body, bytes } : undefined;",
    replace: `if (reader.fixed() !== crc32(bytes)) return undefined;
      return { kind, token, version: PROTOCOL_VERSION, body, bytes: bytes.with(5, PROTOCOL_VERSION) };`,
    description: "takes a release with another wire format for its own",
  },
  {
    name: "suspicion-outlasts-overload",
    file: "mesh/membership/suspicions.ts",
    find: "reschedule(): void {",
    replace: "reschedule(): void { return;",
    description: "keeps the stretched timeout of a suspicion that began during an overload",
  },
];

/** One bug for each promise of `ttlMs`. */
const EXPIRY_BUGS: readonly Mutant[] = [
  {
    name: "expires-early",
    file: "mesh/expiry/ttl.ts",
    find: "Math.ceil(nowMs + ttlMs)",
    replace: "Math.ceil(nowMs + 0.9 * ttlMs)",
    description: "sets a deadline that is 10% early",
  },
  {
    name: "expiry-without-event",
    file: "mesh/expiry/expiry_sweeper.ts",
    find: "index.outdatedKeys(limit)",
    replace: "[]",
    description: "notifies listeners only when it evicts an expired entry",
  },
  {
    name: "expired-never-evicted",
    file: "mesh/expiry/ttl.ts",
    find: "ttlMs + GRACE_MS",
    replace: "TTL_MS_MAX",
    description: "hides expired entries but keeps them in memory",
  },
  {
    name: "restart-forgets-deadlines",
    file: "mesh/collections/mesh_store.ts",
    find: "keysWhere(hasExpiry)",
    replace: "keysWhere(() => false)",
    description: "does not expire the entries that it loads from disk",
  },
  {
    name: "expiry-revives-old-value",
    file: "mesh/collections/mesh_store.ts",
    find: "set(key, encoded, options)",
    replace:
      "set(key, encoded, { replaces: (old) => !options?.expiry || hasExpiry(old), ...options })",
    description: "an expiring write only hides the permanent value that it has observed",
  },
  {
    name: "addition-extends-deadline",
    file: "mesh/collections/sums.ts",
    find: "this.#store.set(storedKey, contribution, { expiry })",
    replace: "this.#store.set(storedKey, contribution, { expiry: newExpiry })",
    description: "every addition to a sum restarts the TTL of its contribution",
  },
  {
    name: "evicts-by-mesh-time",
    file: "mesh/expiry/expiry_index.ts",
    find: "const due: DueEntries = { evictable, pending: [], held: [] };",
    replace: `const due: DueEntries = { evictable, pending: [], held: [] };
      if (this.#hidden.countDue(this.#meshMs() - 5000) > 0)
        return { ...due, evictable: this.#hidden.due(Infinity, limit) };`,
    description: "a node with a fast clock evicts entries, which its peers take for deletes",
  },
];

/** Bugs in `replicated()`, `trim()`, `clear()` and `size`. */
const WAIT_AND_SIZE_BUGS: readonly Mutant[] = [
  {
    name: "wait-confirmed-on-receipt",
    file: "mesh/replication/replicator.ts",
    find: "return this.#enqueue(message, delta, () => this.#onWait(message, header.requestId));",
    replace: 'return this.#channel.send([from], { ...header, kind: "waitReply" });',
    description: "a peer confirms a wait without having the writes",
  },
  {
    name: "wait-outlasts-failed-peer",
    file: "mesh/replication/replicator.ts",
    find: "this.#peerConfirmations.remove(id);",
    replace: ";",
    description: "replicated() keeps waiting for a peer that has failed",
  },
  {
    name: "trim-removes-one-too-many",
    file: "mesh/collections/mesh_log.ts",
    find: "this.size <= maxLength",
    replace: "this.size < maxLength",
    description: "trim() keeps fewer entries than requested",
  },
  {
    name: "size-counts-contributions",
    file: "mesh/collections/sums.ts",
    find: "this.#keys.size - expired.length",
    replace: "this.#store.count(this.#prefix)",
    description: "the size of a sum map counts a key once per writer",
  },
];

/** One bug for each promise of `touch()` and `Change.kind`. */
const RENEWAL_BUGS: readonly Mutant[] = [
  {
    name: "touch-rewrites",
    file: "mesh/expiry/renewals.ts",
    find: "this.#effects.write(keyOf(target), RENEWAL, new TargetExpiry(target));",
    replace: "this.#effects.write(target.key, String(target.value), target.expiry!);",
    description: "renews a value by writing it again, which undoes a concurrent delete",
  },
  {
    name: "renewal-stays-local",
    file: "mesh/expiry/renewals.ts",
    find: "if (entry.expiry !== undefined) this.#extend(target, entry.expiry);",
    replace: "",
    description: "ignores the renewals of peers",
  },
  {
    name: "touch-shortens",
    file: "mesh/expiry/renewals.ts",
    find: "if (deadlineMs <= oldDeadlineMs && retentionMs < oldRetentionMs + 1) return false;",
    replace: "return this.#effects.extend(target, { deadlineMs, retentionMs }), true;",
    description: "lets the last renewal set the deadline, even to an earlier one",
  },
  {
    name: "expiry-reported-as-delete",
    file: "mesh/collections/mesh_map.ts",
    find: 'isExpiry ? "expire" : "delete"',
    replace: '"delete"',
    description: "reports every removal as a delete",
  },
];

/** Bugs in which a node takes silence for an answer, or reports itself ready too early. */
const READINESS_BUGS: readonly Mutant[] = [
  {
    name: "pause-uses-up-seed-timeout",
    file: "mesh/discovery/seed_record.ts",
    find: "const TIMEOUT_STEPS = 10;",
    replace: "const TIMEOUT_STEPS = 1;",
    description:
      "a node that was paused after open() gives up on its seeds before it reads their replies",
  },
  {
    name: "silent-seed-means-empty",
    file: "mesh/replication/join_state.ts",
    find: "if (silent.length === 0) return undefined;",
    replace: "return undefined;",
    description: "a node behind a firewall starts an empty mesh after the seed timeout",
  },
  {
    name: "bootstrap-one-node-short",
    file: "mesh/replication/join_state.ts",
    find: "liveCount >= bootstrapExpect",
    replace: "liveCount + 1 >= bootstrapExpect",
    description: "starts a new mesh with one node fewer than `bootstrapExpect`",
  },
  {
    name: "disk-skips-seed-timeout",
    file: "mesh/replication/initial_sync.ts",
    find: "hasDiskData() && seeds.hasTimedOut",
    replace: "hasDiskData()",
    description: "a node with data on disk ignores `bootstrapExpect` before the seed timeout",
  },
  {
    name: "disk-waits-for-all-seeds",
    file: "mesh/replication/initial_sync.ts",
    find: "hasDiskData() && seeds.hasTimedOut",
    replace: "false",
    description: "a node with data on disk waits forever for a seed that is gone",
  },
  {
    name: "empty-directory-counts-as-data",
    file: "mesh/replication/replica_journal.ts",
    find: " && replica.durable.heads.size > 0",
    replace: "",
    description: "a node with an empty directory starts a mesh although a seed is silent",
  },
  {
    name: "early-write-counts-as-data",
    file: "mesh/replication/replica_journal.ts",
    find: "!this.#isProvisional && ",
    replace: "",
    description: "a node that has never joined becomes ready by writing and restarting",
  },
  {
    name: "joined-waits-for-crashed",
    file: "mesh/replication/initial_sync.ts",
    find: "ANNOUNCEMENT_TIMEOUT_MS = 2000",
    replace: "ANNOUNCEMENT_TIMEOUT_MS = 3500",
    description: "joined() waits too long for a member that has crashed",
  },
  {
    name: "drain-does-not-search",
    file: "mesh/replication/handoff.ts",
    find: "!this.#hasHadPeers",
    replace: "membership.size === 1",
    description: "drain() gives up before it has found a peer that has restarted",
  },
  {
    name: "missing-seed-not-polled",
    file: "mesh/discovery/seed_record.ts",
    find: "else transport.connect(",
    replace: "else if (attemptsMax !== 1) transport.connect(",
    description: "a restarted node without seeds stays empty for many seconds",
  },
  {
    name: "joined-before-known",
    file: "mesh/replication/join_state.ts",
    find: "if (unaware.length > 0)",
    replace: "if (false)",
    description: "joined() resolves before the other members list the node",
  },
];

/** Bugs in the roll call before an eviction, which lose renewed keys or hold too much. */
const EVICTION_BUGS: readonly Mutant[] = [
  {
    name: "queued-sort-key-changes",
    file: "mesh/expiry/expiry_index.ts",
    find: "this.#replace(prefix, siblings, countdown, new Countdown(countdown, stage, this.#monotonicMs));",
    replace: `this.#replaceLastSibling(prefix, lastToExpire(siblings), undefined);
      this.#remove(countdown);
      countdown.stage = stage;
      this.#insert(countdown);
      this.#replaceLastSibling(prefix, undefined, lastToExpire(siblings));`,
    extraEdits: [{ file: "lib/ranking.ts", find: "if (index < 0)", replace: "if (false)" }],
    description: "corrupts a queue of more than 128 expiring keys by changing a queued countdown",
  },
  {
    name: "evicts-without-roll-call",
    file: "mesh/expiry/expiry_index.ts",
    find: "(isRenewable(entry) ? due.pending : evictable).push(entry);",
    replace: "evictable.push(entry);",
    description: "a node that has missed a renewal erases the key on every node",
  },
  {
    name: "roll-call-ignores-roster",
    file: "mesh/expiry/roll_call.ts",
    find: "new Set(this.#effects.roster())",
    replace: "new Set<string>()",
    description:
      "a node that starts on the stale side of a partition asks only the members that it knows",
  },
  {
    name: "roll-call-not-relayed",
    file: "mesh/replication/replicator.ts",
    find: "if (from === header.caller) this.#channel.send([header.callee], header);",
    replace: "",
    description: "one broken link keeps expired values in memory",
  },
  {
    name: "later-values-held",
    file: "mesh/expiry/expiry_index.ts",
    find: " && countdownOf(entry)!.id < this.#holdable.count",
    replace: "",
    description: "an absent node also holds the values that were written after it had gone",
  },
  {
    name: "closed-node-stays-on-roster",
    file: "mesh/collections/mesh_store.ts",
    find: "if (!this.#replica.delete(ROSTER_PREFIX + id)) return false;",
    replace: "return false;",
    description: "holds values for a node that has closed or has been restarted under a new ID",
  },
  {
    name: "every-node-enlists",
    file: "mesh/node/mesh.ts",
    find: "if (options.id === undefined) mesh.#core.takeOverRosterEntry();",
    replace:
      "if (options.id === undefined) mesh.#core.takeOverRosterEntry(); else mesh.#core.store.rollCall.enlist();",
    description: "a process that stores no expiring value leaves a permanent record too",
  },
];

/** Bugs in the handling of members that are alive but unreachable, or that have been replaced. */
const REACHABILITY_BUGS: readonly Mutant[] = [
  {
    name: "broken-link-not-reported",
    file: "mesh/membership/reachability.ts",
    find: "rounds < CHECKS_MAX",
    replace: "true",
    description: "replicated() waits and messages are lost for as long as one link is broken",
  },
  {
    name: "healthy-link-reported",
    file: "mesh/membership/reachability.ts",
    find: "this.#pending.set(id, { rounds: 0, wasAlive: false });",
    replace:
      "this.#pending.set(id, { rounds: 0, wasAlive: false }); this.#unreachable.add(id); this.#options.onChange(id, false);",
    description: "reports a member as unreachable until it has answered a check",
  },
  {
    name: "unreachable-never-clears",
    file: "mesh/membership/reachability.ts",
    find: "if (this.#unreachable.delete(id)) this.#options.onChange(id, true);",
    replace: "",
    description: "a member stays unreachable after its link has healed",
  },
  {
    name: "wait-gives-up-unreported",
    file: "mesh/replication/replicator.ts",
    find: "if (isRetry) membership.reachability.checkIfStale(peer);",
    replace: "if (isRetry) return this.#peerConfirmations.remove(peer);",
    description: "replicated() gives up on a slow peer that is not reported as unreachable",
  },
  {
    name: "message-dropped-for-suspect",
    file: "mesh/messaging/sender.ts",
    find: "!membership.isReachable(id) ||",
    replace: '!membership.isReachable(id) || membership.memberOf(id)!.status === "suspect" ||',
    description: "drops the messages for a peer that is only suspected",
  },
  {
    name: "replaced-member-awaited",
    file: "mesh/discovery/address_verifier.ts",
    find: "if (each !== newest) onReplaced(each);",
    replace: ";",
    description: "replicated() waits for a crashed member whose address belongs to a new process",
  },
  {
    name: "repair-waits-for-departed",
    file: "mesh/replication/gap_repair.ts",
    find: "this.#options.isReachable(from) && ",
    replace: "",
    extraEdits: [
      { file: "mesh/replication/gap_repair.ts", find: ".filter(isReachable)", replace: "" },
      { file: "mesh/replication/replicator.ts", find: "this.#barrier.remove(id);", replace: "" },
      { file: "mesh/replication/replicator.ts", find: "this.#scheduler.remove(id);", replace: "" },
    ],
    description: "gap repair waits for a member that has left, which stalls replicated()",
  },
];

/** Bugs in application messages. */
const MESSAGE_BUGS: readonly Mutant[] = [
  {
    name: "message-for-earlier-generation",
    file: "mesh/messaging/messenger.ts",
    find: "frame?.toGeneration !== self.generation ||",
    replace: "frame === undefined ||",
    description: "a restarted node accepts the messages that were sent to its previous process",
  },
  {
    name: "message-overtakes",
    file: "mesh/messaging/receiver.ts",
    find: "    inbox.early.set(offset, { frame, dueAtMs });",
    replace: `    if (flags === (FIRST | LAST) && offset > inbox.offset) {
      this.#deliver(inbox, frame, frame.content);
      frame.flags = 0;
    }
    inbox.early.set(offset, { frame, dueAtMs });`,
    description: "delivers a small message at once, even if an earlier one is still missing",
  },
  {
    name: "message-gap-not-awaited",
    file: "mesh/messaging/receiver.ts",
    find: "const RETRANSMISSION_TIMEOUT_MS = 5000;",
    replace: "const RETRANSMISSION_TIMEOUT_MS = 0;",
    description: "drops a message because a later one has overtaken it",
  },
  {
    name: "message-value-shared",
    file: "mesh/messaging/messenger.ts",
    find: "const value = decodeValue(encoded);",
    replace: `if (emitter.last?.[0] !== encoded) emitter.last = [encoded, decodeValue(encoded)];
      const value = emitter.last[1];`,
    description:
      "passes the same object to all listeners, so that one can modify it for the others",
  },
];

export const MESH_MUTANTS = [
  ...REPLICATION_BUGS,
  ...REGRESSIONS,
  ...BROKEN_GUARANTEES,
  ...OPERATION_BUGS,
  ...WAIT_AND_SIZE_BUGS,
  ...EXPIRY_BUGS,
  ...RENEWAL_BUGS,
  ...READINESS_BUGS,
  ...EVICTION_BUGS,
  ...REACHABILITY_BUGS,
  ...MESSAGE_BUGS,
];
