/**
 * What one can type in `hearsay chat`: messages, and commands that begin with a slash.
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
import { counted, listed, quote } from "../../robots/engine/format.ts";
import { describeRule } from "../../robots/faults/describe.ts";
import { UserError } from "../../robots/platform/user_error.ts";
import type { ChatNode } from "../../apps/chat/chat_node.ts";
import { gapText, presenceText } from "../../apps/chat/screen.ts";
import { checkPlan } from "../../coordinator/run/nemesis/change_faults.ts";
import { type FaultFlags, faultOptions, readPlan, rulesOf } from "../shared/fault_flags.ts";
import { GOSSIP_MS } from "./open.ts";

interface ShellCommand {
  readonly usage: string;
  readonly what: string;
  /** Returns lines to show. */
  readonly perform: (args: readonly string[], shell: ChatShell) => string[] | Promise<string[]>;
}

export const CHAT_COMMANDS: Readonly<Record<string, ShellCommand>> = {
  who: {
    usage: "/who",
    what: "who takes part, and what each still lacks",
    perform: (_, { node }) => node.view().participants.map(presenceText),
  },
  gaps: {
    usage: "/gaps",
    what: "which messages are missing here",
    perform(_, { node }) {
      const gaps = node.view().rows.filter((row): row is GapRow => row.kind === "gap");
      return gaps.length > 0
        ? gaps.map(gapText)
        : ["nothing is missing, for all that is known here"];
    },
  },
  order: {
    usage: `/order ${ORDERS.join("|")}`,
    what: "the order in which messages are shown",
    perform([order], shell) {
      if (!ORDERS.includes(order as Order)) return [`use it as: /order ${ORDERS.join(" or ")}`];
      shell.order = order as Order;
      return [];
    },
  },
  rewind: {
    usage: "/rewind N",
    what: "show the chat as it was here N events ago; 0 returns",
    perform([text = ""], shell) {
      const count = /^\d{1,9}$/.test(text) ? Number(text) : undefined;
      if (count === undefined) return ["use it as: /rewind 10"];
      shell.until = count === 0 ? undefined : Math.max(0, shell.count - count);
      return [];
    },
  },
  faults: {
    usage: "/faults loss 0.3",
    what: "lose messages of this node, or duplicate, delay-ms, corrupt, reorder; a plan file; none",
    async perform(words, shell) {
      const [first] = words;
      if (first === undefined)
        return shell.faults.length > 0 ? [...shell.faults] : ["there are no faults"];
      const isPlan = words.length === 1 && first !== "none";
      const plan = isPlan
        ? await readPlan(first)
        : checkPlan({ rules: rulesOf(flagsOf(words), GOSSIP_MS) }, "cannot use these faults");
      shell.node.setFaults(plan);
      return [];
    },
  },
  partition: {
    usage: "/partition [NAME...]",
    what: "cut this node off from these, or from all",
    perform(words, shell) {
      const { node } = shell;
      const cut = participantsIn(words, node.view().participants);
      if (cut.some(({ id }) => id === node.mesh.id)) return ["nobody can be cut off from oneself"];
      node.mesh.cutOff(cut.length === 0 ? "everybody" : cut.map(({ id }) => id));
      shell.cut = cut.length === 0 ? ["everybody"] : cut.map(({ label }) => label);
      return [];
    },
  },
  heal: {
    usage: "/heal",
    what: "end faults and cuts",
    perform(_, shell) {
      shell.node.setFaults({ rules: [] });
      shell.node.mesh.cutOff([]);
      shell.cut = [];
      return [];
    },
  },
  name: {
    usage: "/name NAME",
    what: "take another name",
    perform: (words, shell) => shell.tell({ kind: "rename", name: words.join(" ") }),
  },
  help: {
    usage: "/help",
    what: "show this",
    perform: () => [
      ...Object.values(CHAT_COMMANDS).map(({ usage, what }) => `${usage.padEnd(30)} ${what}`),
      `${"/quit".padEnd(30)} leave`,
    ],
  },
};

type GapRow = Extract<Row, { kind: "gap" }>;

/** Carries out what is typed, and remembers how the chat is looked at. */
export class ChatShell {
  readonly node: ChatNode;
  order: Order = "causal";
  /** So many events are shown, as they arrived; undefined: all. */
  until: number | undefined;
  cut: readonly string[] = [];

  constructor(node: ChatNode) {
    this.node = node;
  }

  /** @param last Rows that are needed. */
  view(last: number): ChatView {
    const { order, until = Infinity } = this;
    return this.node.view({ order, until, last });
  }

  /** Events that have arrived. */
  get count(): number {
    return this.node.chat.conversation.events.length;
  }

  get faults(): readonly string[] {
    return this.node.faults.rules.map(describeRule);
  }

  /** What is out of the ordinary. */
  get mode(): string[] {
    return [
      ...(this.order === "causal" ? [] : [`by ${this.order}`]),
      ...(this.until === undefined
        ? []
        : [`as it was ${counted(this.count - this.until, "event")} ago`]),
      ...(this.cut.length === 0 ? [] : [`cut off from ${listed(this.cut)}`]),
      ...this.faults,
    ];
  }

  /** Returns lines to show. */
  async perform(line: string): Promise<string[]> {
    if (line.trim() === "") return [];
    if (!line.trimStart().startsWith("/")) return this.tell({ kind: "say", text: line });
    const [name = "", ...args] = line.trim().slice(1).split(/\s+/);
    const command = Object.hasOwn(CHAT_COMMANDS, name) ? CHAT_COMMANDS[name] : undefined;
    if (command === undefined) return [`there is no command /${name}: /help shows all of them`];
    try {
      return await command.perform(args, this);
    } catch (error) {
      if (error instanceof UserError) return [error.message];
      throw error;
    }
  }

  async tell(command: Command): Promise<string[]> {
    const decision = await this.node.perform(command);
    return decision.kind === "refused" ? [decision.reason] : [];
  }
}

/** Names may have spaces, so the longest one that fits is meant. */
function participantsIn(words: readonly string[], all: readonly Presence[]): Presence[] {
  const found: Presence[] = [];
  for (let rest = words; rest.length > 0;) {
    const fits = ({ label }: Presence): boolean => `${rest.join(" ")} `.startsWith(`${label} `);
    const [longest] = all.filter(fits).sort((a, b) => b.label.length - a.label.length);
    if (longest === undefined)
      throw new UserError(`there is no ${quote(rest.join(" "))}: /who shows all`);
    found.push(longest);
    rest = rest.slice(longest.label.split(" ").length);
  }
  return found;
}

/** `loss 0.3 delay-ms 50` as flags would have it. */
function flagsOf(words: readonly string[]): FaultFlags {
  const flags: Record<string, unknown> = {};
  for (let i = 0; i < words.length && words[0] !== "none"; i += 2) {
    const [name, value = ""] = words.slice(i);
    const option = faultOptions().find((each) => each.name() === name);
    if (option === undefined)
      throw new UserError(`there is no fault ${quote(name)}: try /faults loss 0.3`);
    try {
      flags[option.attributeName()] = option.parseArg!(value, undefined);
    } catch (error) {
      throw new UserError(`cannot use ${name} ${value}: ${(error as Error).message}`);
    }
  }
  return flags;
}
