/**
 * Moderates commands before they are published, since events cannot be changed afterward.
 *
 * @module
 */
import type { Command, Decision } from "./decide.ts";
import type { Moderator } from "./moderation/moderator.ts";

/**
 * Applies the profanity filter to a command. Returns either a rejection or the command, which may
 * have been censored.
 */
export function moderate(
  command: Command,
  moderator: Pick<Moderator, "check">,
): Command | (Decision & { readonly kind: "refused" }) {
  if (command.kind === "leave") return command;
  const verdict = moderator.check("text" in command ? command.text : command.name);
  if (verdict.kind === "rejected") return { kind: "refused", reason: verdict.reason };
  if (verdict.kind === "pass") return command;
  return command.kind === "say"
    ? { kind: "say", text: verdict.text }
    : { kind: "refused", reason: "name must not contain profanity" };
}
