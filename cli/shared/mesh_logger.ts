/**
 * Prints the mesh's diagnostics in terms of the command line.
 *
 * @module
 */
import { printable } from "../../ui/terminal/printable.ts";
import type { MeshLogger } from "../../mesh/mod.ts";

/** Flags by the name of the library option that they set. */
type FlagNames = Readonly<Record<string, string>>;

const FLAG_NAMES: FlagNames = {
  advertise: "--advertise",
  bind: "--bind",
  bootstrapExpect: "--bootstrap-expect",
  cluster: "--cluster",
  dir: "--data-dir",
  keys: "--key-file",
  peers: "--peers",
  // Not an option: the shell's `status` and the `/health` of scores both show this field.
  "status().join": "status",
};

/**
 * Returns a logger that prints warnings, such as the reason why a seed cannot be joined. It omits
 * `Error` objects and membership changes, which the commands receive as events.
 *
 * @param overrides Flags that this command names differently.
 */
export function commandLogger(print: (line: string) => void, overrides?: FlagNames): MeshLogger {
  return {
    info() {},
    warn({ event }: { readonly event?: string }, message) {
      if (event !== "member_changed") print(withFlagNames(message, overrides));
    },
    error({ err }: { readonly err?: Error }, message) {
      if (err === undefined) print(withFlagNames(message, overrides));
    },
  };
}

/** Replaces the option names in a library message with flags, and makes it safe for a terminal. */
export function withFlagNames(message: string, overrides?: FlagNames): string {
  let text = message;
  for (const [option, flag] of Object.entries({ ...FLAG_NAMES, ...overrides }))
    text = text.replaceAll(`\`${option}\``, flag);
  return printable(text);
}
