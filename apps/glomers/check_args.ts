/**
 * Validates a node program's arguments before launch. Programs parse their arguments on startup, so
 * this starts the program with no network and a frozen clock.
 *
 * @module
 */
import { NodeRuntime } from "../../workbench/node/node_runtime.ts";
import type { NodeProgram } from "../../workbench/node/node.ts";
import { HelpRequested, OptionsError } from "../../workbench/node/options_error.ts";
import { parseOptions } from "../../workbench/node/options.ts";

export type ArgsCheck =
  | { readonly kind: "accepted" }
  /** Help was requested; `text` has one line per option. */
  | { readonly kind: "help"; readonly text: string }
  | { readonly kind: "refused"; readonly problem: string };

/**
 * Validates the arguments of a bundled program. If the program never reads its arguments, passing
 * any is an error.
 */
export function checkArgs(program: NodeProgram, args: readonly string[]): ArgsCheck {
  let wasRead = false;
  let failure: unknown;
  const node = new NodeRuntime(program, {
    get args() {
      wasRead = true;
      return args;
    },
    nowMs: () => 0,
    random: () => 0.5,
    after: () => () => {},
    send: () => {},
    log: () => {},
    onError: (error) => (failure = error),
  });
  const body = { type: "init", node_id: "n0", node_ids: ["n0"] };
  node.receive({ src: "c0", dest: "n0", body });
  node.end();
  try {
    if (!wasRead) parseOptions(args, {});
  } catch (error) {
    failure = error;
  }
  if (failure instanceof HelpRequested) return { kind: "help", text: failure.message };
  if (failure instanceof OptionsError) return { kind: "refused", problem: failure.message };
  // Ignore errors unrelated to the arguments. They will occur again, and be reported, when the node
  // is actually started.
  return { kind: "accepted" };
}
