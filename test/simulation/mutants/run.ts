/**
 * Deliberate bugs for mutation testing. They target the initial word assignment, the winner
 * election, the restart policy, and the simulated network, store and supervisor.
 *
 * @module
 */
import { inFile, type Mutant } from "./mutant.ts";

export const RUN_MUTANTS: readonly Mutant[] = [
  ...inFile("robots/secret/distribute.ts", [
    {
      name: "distribute-omits-word",
      find: "for (const [turn, index] of order.entries()) {",
      replace: "for (const [turn, index] of order.slice(1).entries()) {",
      description: "off by one: one word is never assigned",
    },
    {
      name: "distribute-omits-last-word",
      find: "Array.from({ length: wordCount }, (_, index) => index)",
      replace: "Array.from({ length: wordCount - 1 }, (_, index) => index)",
      description: "off by one: the last word is never assigned",
    },
    {
      name: "distribute-omits-first-copy",
      find: "const robot of holders",
      replace: "const robot of [...holders].slice(1)",
      description: "does not assign the first copy of each word",
    },
    {
      name: "distribute-to-crashed",
      find: "if (crashes.survives(robot)) chosen",
      replace: "chosen",
      description: "assigns words to robots that will crash for good",
    },
  ]),
  ...inFile("robots/secret/winner_protocol.ts", [
    {
      name: "claim-loser-resumes",
      find: 'if (stored?.claimant !== claim.claimant) return "lost";',
      replace: 'if (stored === undefined) return "lost";',
      description: "does not check the claimant, so every robot considers itself the winner",
    },
    {
      name: "claim-is-not-resumed",
      find: 'return stored.generation === claim.generation ? "won" : "resumed";',
      replace: 'return stored.generation === claim.generation ? "won" : "lost";',
      description: "a restarted winner does not recognize its claim, so no file is written",
    },
    {
      name: "claim-reply-lost-is-defeat",
      find: 'return stored.generation === claim.generation ? "won" : "resumed";',
      replace: 'return stored.generation === claim.generation ? "lost" : "resumed";',
      description: "a winner treats its retried claim as lost, so no file is written",
    },
  ]),
  ...inFile(
    "coordinator/policy/restart_policy.ts",
    [
      {
        name: "restart-never",
        find: "if (this.#earlyCrashes > EARLY_CRASHES_MAX) return undefined;",
        replace: "if (this.#earlyCrashes <= EARLY_CRASHES_MAX) return undefined;",
        description: "inverted condition: gives up after the first early crash",
      },
      {
        name: "restart-in-a-minute",
        find: "return Math.round(backoffMs * (0.5 + random() / 2));",
        replace: "return Math.round(backoffMs * 1000 * (0.5 + random() / 2));",
        description: "unit error: the backoff is 1,000 times too long",
      },
      {
        name: "restart-without-longest-delay",
        find: "Math.min(BACKOFF_MS_MIN * 2 ** exponent, BACKOFF_MS_MAX)",
        replace: "Math.max(BACKOFF_MS_MIN * 2 ** exponent, BACKOFF_MS_MAX * 4)",
        description: "uses max instead of min, so the backoff exceeds its cap",
      },
    ],
    { setup: "conflict" },
  ),
  ...inFile("lab/simulator/population.ts", [
    {
      name: "generation-always-one",
      find: "const generation = this.generation(index) + 1;",
      replace: "const generation = 1;",
      description: "does not increment the generation, so message IDs repeat",
    },
    {
      name: "share-not-kept",
      find: "if (share === undefined) return;",
      replace: "if (share === undefined || generation > 1) return;",
      description: "does not reload the share after a restart",
    },
    {
      name: "share-of-neighbor",
      find: "    const share = this.#shares[index];\n    if",
      replace:
        "    const share = this.#shares[(index + (generation > 1 ? 1 : 0)) % this.size];\n    if",
      description: "off by one: a restarted robot loads another robot's share",
    },
    {
      name: "share-forgotten-too-easily",
      find: "others.some((share) => share?.includes(word))",
      replace: "others.length > 0",
      description: "the only copy of a word may be deleted",
    },
  ]),
  ...inFile("lab/simulator/result_publishing.ts", [
    {
      name: "claim-resumed-rests",
      find: 'attempt.reply === "lost" ?',
      replace: 'attempt.reply !== "won" ?',
      description: "a restarted winner does not finish publishing",
    },
    {
      name: "claim-loser-writes",
      find: 'attempt.reply === "lost" ?',
      replace: "false ?",
      description: "missing fencing: losers also write the file",
    },
    {
      name: "claim-announces-without-file",
      find: '"rest" : "write";',
      replace: '"rest" : "announce";',
      description: "announces the result without writing the file",
    },
    {
      name: "claim-writes-forever",
      find: 'attempt.step = "announce";',
      replace: 'attempt.step = "write";',
      description: "keeps rewriting the file",
    },
    {
      name: "store-overwrites-claim",
      find: "      if (this.#storedClaim === undefined) {\n        this.#storedClaim = attempt.claim;",
      replace:
        "      if (this.#storedClaim !== attempt.claim) {\n        this.#storedClaim = attempt.claim;",
      description: "SET without NX: every claim succeeds",
    },
    {
      name: "store-does-not-keep-claim",
      find: "        this.#storedClaim = attempt.claim;\n",
      replace: "",
      description: "acknowledges a claim without storing it, so every claim succeeds",
    },
    {
      name: "publish-keeps-stale-state",
      find: "    this.#attempts.delete(robot);\n",
      replace: "",
      description: "stale publishing state blocks the next generation",
    },
  ]),
  ...inFile("lab/simulator/inbox_delivery.ts", [
    {
      name: "inbox-one-more",
      find: "if (backlog >= scenario.inboxMax) {",
      replace: "if (backlog > scenario.inboxMax) {",
      description: "off by one: an inbox exceeds its capacity",
    },
    {
      name: "inbox-without-limit",
      find: "if (backlog >= scenario.inboxMax) {",
      replace: "if (backlog < 0) {",
      description: "an inbox grows without bound while its robot is paused",
    },
    {
      name: "inbox-not-drained",
      find: "    if (!this.#inboxes.has(robot)) return;\n",
      replace: "    if (this.#inboxes.size >= 0) return;\n",
      description: "never drains an inbox backlog",
    },
  ]),
  ...inFile("lab/simulator/secret_goal.ts", [
    {
      name: "crash-stop-victim-claims",
      find: "    if (!this.#crashes.survives(robot)) return;\n    this.#done[robot] = 1;\n    this.#doneCount += 1;",
      replace: "    this.#doneCount += this.#done[robot] = Number(this.#crashes.survives(robot));",
      description: "a robot claims the winner key although it will crash for good",
    },
  ]),
  ...inFile("lab/simulator/processes.ts", [
    {
      name: "crash-stop-restarted",
      find: "COLUMN.process, DOWN_FOR_GOOD);",
      replace: "COLUMN.process, DOWN);",
      description: "restarts a robot that has crashed for good",
    },
    {
      name: "crash-is-permanent",
      find: "COLUMN.process, DOWN);",
      replace: "COLUMN.process, DOWN_FOR_GOOD);",
      description: "treats the crash of a survivor as permanent",
    },
    {
      name: "crash-not-restarted",
      find: "      if (!this.isAlive(robot)) this.begin(robot, nowUs);\n",
      replace:
        "      if (!this.isAlive(robot)) this.#table.set(robot, COLUMN.generation, population.generation(robot) + 1);\n",
      description: "does not restart robots that are down when faults end",
    },
    {
      name: "pause-omits-inbox",
      find: "    onResume(robot, nowUs);\n",
      replace: "",
      description: "does not drain the inbox after a pause",
    },
  ]),
];
