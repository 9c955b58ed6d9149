/**
 * Runs chat participants, with their workers, signatures and archives, on simulated hosts. All
 * nodes must converge to the same conversation. Until they do, each must report what it is missing.
 * A malicious member attacks their events throughout the run.
 *
 * @module
 */
import { basename } from "node:path";
import { Acknowledgments, type CopyLocation } from "../deployment/acknowledgments.ts";
import { simulateDeployment } from "../deployment/simulate_deployment.ts";
import type {
  LifecycleEvent,
  NodeGeneration,
  RunningNode,
  DeploymentWorkload,
  WorkloadContext,
} from "../deployment/workload.ts";
import { nodeOf } from "../../../lib/generation_name.ts";
import { robotName } from "../../../lib/ids.ts";
import { type Random, randomBelow } from "../../../lib/random.ts";
import {
  checkCausalOrder,
  checkGaps,
  checkLabels,
  checkOrigins,
  checkProjections,
  contentOf,
} from "./chat_invariants.ts";
import { ChatNode } from "../../../apps/chat/chat_node.ts";
import type { Command } from "../../../apps/chat/core/decide.ts";
import { type ChatEvent, eventKey, signedText } from "../../../apps/chat/core/event.ts";
import { Moderator } from "../../../apps/chat/core/moderation/moderator.ts";
import { readWords } from "../../../apps/chat/core/moderation/words.ts";
import { KEY_FILE } from "../../../apps/chat/identity_file.ts";
import { ATTACKS, MaliciousMember } from "./malicious_member.ts";
import { overUdp } from "../../../apps/chat/transports.ts";

export { scenarioOf } from "../deployment/deployment_scenario.ts";

export const simulate = simulateDeployment<ChatNode>((context) => new ChatWorkload(context));

/** One moderator is shared by all simulated nodes. */
const MODERATOR = new Moderator(readWords("reject forbidden"));

/** Messages that validation and moderation must refuse. */
const INVALID_TEXTS = ["reversed \u202e text", "F0RB1DDEN"];

/** The chat requires a key on any address other than loopback. */
const CLUSTER_KEY = new Uint8Array(32).fill(1);

/** Time allowed for convergence. It includes rediscovering peers after a long partition. */
const CONVERGENCE_TIMEOUT_MS = 600_000;
const POLL_INTERVAL_MS = 1000;

/** Fraction of operations that are followed by an attack. */
const ATTACK_RATE = 0.3;

type Participant = RunningNode<ChatNode>;

class ChatWorkload implements DeploymentWorkload<ChatNode> {
  readonly #context: WorkloadContext<ChatNode>;
  readonly #acknowledgments = new Acknowledgments();
  /** Includes exited nodes, because their flush acknowledgments may still be in flight. */
  readonly #memories = new Map<ChatNode, CopyLocation>();
  /** The content of each command that may have produced an event, by author. */
  readonly #sent = new Map<string, string[]>();
  #attacker: Promise<MaliciousMember> | undefined;
  #attackerId: string | undefined;

  constructor(context: WorkloadContext<ChatNode>) {
    this.#context = context;
  }

  async open(node: NodeGeneration): Promise<ChatNode> {
    const { id, bind, peers, dir, platform } = node.options;
    const { hostname: host, port } = new URL(`udp://${bind}`);
    this.#attacker ??= this.#openAttacker([bind, ...peers], Number(port));
    const app = await ChatNode.open({
      dir,
      platform,
      open: overUdp({ host, port: Number(port) }, peers, [CLUSTER_KEY], platform),
      moderator: () => MODERATOR,
      onNotice: (line) => this.#context.note(node.index, `reports: ${line}`),
      onChange: () => {},
    });
    this.#memories.set(app, this.#acknowledgments.memoryOf(node));
    this.#sent.set(app.chat.author, []);
    void this.#execute({ ...node, app }, { kind: "join", name: id });
    return app;
  }

  async close(node: Participant): Promise<void> {
    await this.#execute(node, { kind: "leave" });
    await node.app.close();
  }

  async operate(node: Participant, random: Random): Promise<void> {
    await this.#execute(node, randomCommand(random));
    this.#checkNode(node);
    if (random() < ATTACK_RATE) await this.#attack(node, random);
  }

  onEvent(event: LifecycleEvent): void {
    this.#acknowledgments.onEvent(event);
    if (event.kind !== "restored" || event.from === event.node) return;
    // Copy another participant's history without its private key. Otherwise, one of the two would
    // have to leave the chat because of the name conflict.
    const { disk } = this.#context.cluster.host(robotName(event.node));
    disk.restore(new Map([...disk.copy()].filter(([path]) => basename(path) !== KEY_FILE)));
  }

  async check(nodes: readonly Participant[]): Promise<void> {
    const { cluster, fail } = this.#context;
    if (
      !(await cluster.until(() => haveConverged(nodes), CONVERGENCE_TIMEOUT_MS, POLL_INTERVAL_MS))
    )
      return fail("liveness", "participants still disagree after the faults ended");
    for (const node of nodes) this.#checkNode(node);
    const { app } = nodes[0]!;
    this.#report("projections_agree", checkProjections(app.chat.conversation));
    const lost = this.#acknowledgments.findLost(new Set(eventKeysOf(app)), this.#context);
    this.#report("nothing_lost_nor_invented", lost && `acknowledged event ${lost} was lost`);
  }

  async #openAttacker(seeds: readonly string[], port: number): Promise<MaliciousMember> {
    const { cluster, deployment } = this.#context;
    // Traces identify hosts by number, so the attacker takes the first unused one.
    const host = cluster.host(robotName(deployment.nodes.length));
    const { platform } = host.spawn();
    const open = overUdp({ host: host.ip, port }, seeds, [CLUSTER_KEY], platform);
    const attacker = await MaliciousMember.open(open, platform);
    this.#attackerId = attacker.id;
    return attacker;
  }

  /** Attacks one of the events that a participant has. */
  async #attack({ app, index }: Participant, random: Random): Promise<void> {
    const attacker = await this.#attacker!;
    const attack = ATTACKS[randomBelow(random, ATTACKS.length)]!;
    const targets = this.#honestEventsOf(app).filter(
      (event) => attack !== "claimName" || "name" in event,
    );
    if (targets.length === 0 || attacker.channel.peers.length === 0) return;
    const target = targets[randomBelow(random, targets.length)]!;
    this.#context.note(index, `has event ${eventKey(target)}, the target of attack "${attack}"`);
    this.#context.count("attacks");
    attacker.attack(attack, target);
  }

  /** Returns the timeline without the events that the attacker signed under its own key. */
  #honestEventsOf({ chat }: ChatNode): ChatEvent[] {
    return chat.conversation.now.timeline.filter(
      ({ author }) => nodeOf(author) !== this.#attackerId,
    );
  }

  /** Executes a command and records the durability that its response promises. */
  async #execute(node: Participant, command: Command): Promise<void> {
    const { app, index } = node;
    const sent = this.#sent.get(app.chat.author)!;
    const content = contentOf(command);
    const isValid = !INVALID_TEXTS.includes(content);
    if (isValid) sent.push(content);
    const earlier = eventKeysOf(app);
    const decision = await app.execute(command);
    if (decision.kind === "refused") {
      if (isValid) sent.splice(sent.indexOf(content), 1);
      return;
    }
    const key = eventKey(decision.events[0]!);
    this.#context.note(index, `executes ${JSON.stringify(command)} as ${key}`);
    const location = app.isPersisting
      ? this.#acknowledgments.diskOf(node)
      : this.#memories.get(app)!;
    this.#acknowledgments.add([key, ...earlier], [location]);
    void this.#flushToPeer(app, key);
  }

  /** Waits for a peer to confirm an event, as `hearsay chat say` does before it exits. */
  async #flushToPeer(app: ChatNode, key: string): Promise<void> {
    try {
      await app.flush();
    } catch {
      // The node closed before a peer confirmed the event.
      return;
    }
    const peers = [...this.#memories].filter(
      ([peer]) => peer !== app && eventKeysOf(peer).includes(key),
    );
    this.#acknowledgments.add(
      [key],
      peers.map(([, memory]) => memory),
    );
  }

  #checkNode({ app, index }: Participant): void {
    const { conversation } = app.chat;
    this.#report("gaps_are_true", checkGaps(conversation), index);
    const events = this.#honestEventsOf(app);
    this.#report("labels_are_unique", checkLabels(app.view({ last: 0 })), index);
    this.#report("causal_order", checkCausalOrder(events), index);
    this.#report("nothing_lost_nor_invented", checkOrigins(events, this.#sent), index);
  }

  #report(checker: string, violation: string | undefined, node?: number): void {
    if (violation !== undefined) this.#context.fail(checker, violation, node);
  }
}

function randomCommand(random: Random): Command {
  const roll = random();
  const number = randomBelow(random, 1000);
  if (roll < 0.05) return { kind: "rename", name: `name ${number % 5}` };
  if (roll < 0.15) return { kind: "say", text: INVALID_TEXTS[number % INVALID_TEXTS.length]! };
  return { kind: "say", text: `message ${number}` };
}

function eventKeysOf({ chat }: ChatNode): string[] {
  return chat.conversation.events.map(eventKey);
}

/** Returns whether every participant has joined and all of them show the same transcript. */
function haveConverged(nodes: readonly Participant[]): boolean {
  const apps = nodes.map(({ app }) => app);
  if (!apps.every(({ chat }) => chat.conversation.now.authors.has(chat.author))) return false;
  // Compare event counts first, because comparing full transcripts is slow.
  const counts = new Set(apps.map(({ chat }) => chat.conversation.events.length));
  return counts.size === 1 && new Set(apps.map(transcriptOf)).size === 1;
}

/** Serializes the timeline. Labels are omitted, because name bindings are local to each node. */
function transcriptOf({ chat }: ChatNode): string {
  return chat.conversation.now.timeline.map(signedText).join();
}
