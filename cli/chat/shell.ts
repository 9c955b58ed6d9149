/**
 * Handles `hearsay chat` input: messages and slash commands.
 *
 * @module
 */
import type { Command } from "../../apps/chat/core/decide.ts";
import {
  type ChatView,
  type Order,
  ORDERS,
  type Presence,
  type Row,
} from "../../apps/chat/core/view.ts";
import { pluralize, formatList, quote } from "../../lib/format.ts";
import { describeRule } from "../../lib/faults/describe.ts";
import { parseMeshPlan } from "../../lib/faults/mesh_plan.ts";
import { parsePlan } from "../../lib/faults/parse_plan.ts";
import { refuseInvalid, UserError } from "../../lib/platform/user_error.ts";
import type { ChatNode } from "../../apps/chat/chat_node.ts";
import { completenessText, gapText, presenceText } from "../../apps/chat/screen.ts";
import { type MessageFaultSettings, readPlan, rulesOf } from "../../coordinator/settings/faults.ts";
import { faultOptions } from "../shared/setting_options.ts";
import { REORDER_MS } from "./open.ts";

interface ShellCommand {
  readonly usage: string;
  readonly description: string;
  /** Executes the user's input and returns the lines to display. */
  readonly execute: (args: readonly string[], shell: ChatShell) => string[] | Promise<string[]>;
}

export const CHAT_COMMANDS: Readonly<Record<string, ShellCommand>> = {
  who: {
    usage: "/who",
    description: "list the participants and how many messages each one has yet to receive",
    // Those who have left come last, because a small window cuts off the end of the list.
    execute: (_, { node }) =>
      node
        .view()
        .participants.toSorted((a, b) => Number(a.status === "away") - Number(b.status === "away"))
        .map(presenceText),
  },
  gaps: {
    usage: "/gaps",
    description: "list the gaps in your message history",
    execute(_, { node }) {
      const view = node.view();
      const gaps = view.rows.filter((row): row is GapRow => row.kind === "gap");
      return [...gaps.map(gapText), completenessText(view)];
    },
  },
  order: {
    usage: `/order ${ORDERS.join("|")}`,
    description: "choose the order in which messages are displayed",
    execute([order], shell) {
      if (!ORDERS.includes(order as Order)) return [`usage: /order ${ORDERS.join("|")}`];
      shell.order = order as Order;
      return [];
    },
  },
  rewind: {
    usage: "/rewind N",
    description: "show the chat as it was N events ago (0 returns to the live view)",
    execute([text = ""], shell) {
      const count = /^\d{1,9}$/.test(text) ? Number(text) : undefined;
      if (count === undefined) return ["usage: /rewind N"];
      shell.until = count === 0 ? undefined : Math.max(0, shell.count - count);
      return [];
    },
  },
  faults: {
    usage: "/faults loss 0.3",
    description:
      'inject faults (loss, duplicate, delay, corrupt or reorder); pass a file name to load a fault plan, or "none" to clear them',
    async execute(words, shell) {
      const [first] = words;
      if (first === undefined)
        return shell.faults.length > 0 ? [...shell.faults] : ["no faults are active"];
      const isPlan = words.length === 1 && first !== "none";
      const plan = isPlan
        ? readPlan(first, parseMeshPlan)
        : refuseInvalid("these faults", () =>
            parsePlan({ rules: rulesOf(parseFaultFlags(words), REORDER_MS) }),
          );
      shell.node.setFaults(parseMeshPlan(plan));
      return [];
    },
  },
  partition: {
    usage: "/partition [NAME...]",
    description: "disconnect from the named peers (default: all)",
    execute(words, shell) {
      const { node } = shell;
      const targets = findParticipants(words, node.view().participants);
      if (targets.some(({ id }) => id === node.mesh.id))
        return ["cannot partition a node from itself"];
      node.mesh.partition(targets.length === 0 ? "all" : targets.map(({ id }) => id));
      shell.partitioned = targets.length === 0 ? ["all peers"] : targets.map(({ label }) => label);
      return [];
    },
  },
  drop: {
    usage: "/drop",
    description: "drop incoming messages to create a gap",
    execute(_, { node }) {
      node.isDropping = true;
      return [];
    },
  },
  crash: {
    usage: "/crash WORKER",
    description: "crash a worker and watch it restart",
    execute([name], { node: { workers } }) {
      const worker = workers.find((each) => each.name === name);
      if (worker === undefined)
        return [`usage: /crash ${workers.map((each) => each.name).join("|")}`];
      worker.crash();
      return [];
    },
  },
  heal: {
    usage: "/heal",
    description: "clear all faults and partitions",
    execute(_, shell) {
      shell.node.setFaults({ rules: [] });
      shell.node.isDropping = false;
      shell.node.mesh.partition([]);
      shell.partitioned = [];
      return [];
    },
  },
  name: {
    usage: "/name NAME",
    description: "change your display name",
    execute: (words, shell) => shell.submit({ kind: "rename", name: words.join(" ") }),
  },
  help: {
    usage: "/help",
    description: "show this help",
    execute: () => [
      ...Object.values(CHAT_COMMANDS).map(
        ({ usage, description }) => `${usage.padEnd(30)} ${description}`,
      ),
      `${"/quit".padEnd(30)} leave the chat`,
      `${"PgUp, PgDn".padEnd(30)} scroll through the messages`,
    ],
  },
};

type GapRow = Extract<Row, { kind: "gap" }>;

/** Executes the lines that the user types and stores the user's display settings. */
export class ChatShell {
  readonly node: ChatNode;
  order: Order = "causal";
  /** Number of events to display after `/rewind`, or `undefined` to display all events. */
  until: number | undefined;
  partitioned: readonly string[] = [];

  constructor(node: ChatNode) {
    this.node = node;
  }

  /**
   * Returns the current view of the chat.
   *
   * @param last Number of most recent timeline rows to include.
   */
  view(last: number): ChatView {
    const { order, until = Infinity } = this;
    return this.node.view({ order, until, last });
  }

  /** Number of events received. */
  get count(): number {
    return this.node.chat.conversation.events.length;
  }

  get faults(): readonly string[] {
    const { faults, isDropping } = this.node;
    return [
      ...faults.rules.map(describeRule),
      ...(isDropping ? ["drop incoming messages until /heal"] : []),
    ];
  }

  /** Status lines for changed display settings, active partitions and injected faults. */
  get mode(): string[] {
    return [
      ...(this.order === "causal" ? [] : [`by ${this.order}`]),
      ...(this.until === undefined
        ? []
        : [`rewound by ${pluralize(this.count - this.until, "event")}`]),
      ...(this.partitioned.length === 0
        ? []
        : [`partitioned from ${formatList(this.partitioned)}`]),
      ...this.faults,
      ...this.node.workers
        .filter(({ isCrashed }) => isCrashed)
        .map(({ name }) => `${name} worker is down`),
    ];
  }

  /** Executes the user's input and returns the lines to display. */
  async execute(line: string): Promise<string[]> {
    if (line.trim() === "") return [];
    if (!line.trimStart().startsWith("/")) return this.submit({ kind: "say", text: line });
    const [name = "", ...args] = line.trim().slice(1).split(/\s+/);
    const command = Object.hasOwn(CHAT_COMMANDS, name) ? CHAT_COMMANDS[name] : undefined;
    if (command === undefined) return [`unknown command /${name}; see /help`];
    try {
      return await command.execute(args, this);
    } catch (error) {
      if (error instanceof UserError) return [error.message];
      throw error;
    }
  }

  async submit(command: Command): Promise<string[]> {
    const decision = await this.node.execute(command);
    return decision.kind === "refused" ? [decision.reason] : [];
  }
}

/**
 * Looks up the participants named in a command's arguments. Because names can contain spaces, the
 * longest matching name is used.
 */
function findParticipants(words: readonly string[], all: readonly Presence[]): Presence[] {
  const found: Presence[] = [];
  for (let rest = words; rest.length > 0;) {
    const matches = ({ label }: Presence): boolean => `${rest.join(" ")} `.startsWith(`${label} `);
    const [longest] = all.filter(matches).sort((a, b) => b.label.length - a.label.length);
    if (longest === undefined)
      throw new UserError(
        `unknown participant ${quote(rest.join(" "))}; type /who to list participants`,
      );
    found.push(longest);
    rest = rest.slice(longest.label.split(" ").length);
  }
  return found;
}

/** Parses arguments such as `loss 0.3 delay 50ms` as if they were command-line flags. */
function parseFaultFlags(words: readonly string[]): MessageFaultSettings {
  const flags: Record<string, unknown> = {};
  for (let i = 0; i < words.length && words[0] !== "none"; i += 2) {
    const [name, value = ""] = words.slice(i);
    const option = faultOptions().find((each) => each.name() === name);
    if (option === undefined)
      throw new UserError(
        `unknown fault ${quote(name)}; expected a command such as /faults loss 0.3`,
      );
    try {
      flags[option.attributeName()] = option.parseArg!(value, undefined);
    } catch (error) {
      throw new UserError(`invalid ${name} value ${value}: ${(error as Error).message}`);
    }
  }
  return flags;
}
