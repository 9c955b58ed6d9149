/**
 * Checks the arguments of a program before it runs as a node. A program reads them when it starts,
 * so it is started as a node without a network, whose time stands still.
 *
 * @module
 */
import { LivingNode } from "../../robots/node/living_node.ts";
import type { NodeProgram } from "../../robots/node/node.ts";
import { HelpWanted, OptionsError } from "../../robots/node/options_error.ts";
import { optionsOf } from "../../robots/node/options.ts";

export type ArgsCheck =
  | { readonly kind: "taken" }
  /** Help was requested; the text has a line for each option. */
  | { readonly kind: "help"; readonly text: string }
  | { readonly kind: "refused"; readonly problem: string };

/** Checks the arguments of a program of this folder. One that does not look at them takes none. */
export function checkArgs(program: NodeProgram, args: readonly string[]): ArgsCheck {
  let hasLooked = false;
  let broken: unknown;
  const node = new LivingNode(program, {
    get args() {
      hasLooked = true;
      return args;
    },
    nowMs: () => 0,
    random: () => 0.5,
    after: () => () => {},
    send: () => {},
    log: () => {},
    broke: (error) => (broken = error),
  });
  const body = { type: "init", node_id: "n0", node_ids: ["n0"] };
  node.receive({ src: "c0", dest: "n0", body });
  node.end();
  try {
    if (!hasLooked) optionsOf(args, {});
  } catch (error) {
    broken = error;
  }
  if (broken instanceof HelpWanted) return { kind: "help", text: broken.message };
  if (broken instanceof OptionsError) return { kind: "refused", problem: broken.message };
  // Other problems occur again, and are reported, when the real node starts.
  return { kind: "taken" };
}
