/**
 * What becomes of a command before anybody hears of it. Nothing is ever changed afterwards.
 *
 * @module
 */
import type { Command, Decision } from "./decide.ts";
import type { Moderator } from "./moderation/moderator.ts";

/** The command as it may be carried out, or why it may not. */
export function moderate(
  command: Command,
  moderator: Pick<Moderator, "judge">,
): Command | (Decision & { readonly kind: "refused" }) {
  if (command.kind === "leave") return command;
  const judgement = moderator.judge("text" in command ? command.text : command.name);
  if (judgement.kind === "rejected") return { kind: "refused", reason: judgement.reason };
  if (judgement.kind === "pass") return command;
  return command.kind === "say"
    ? { kind: "say", text: judgement.text }
    : { kind: "refused", reason: "cannot take this name because it is an insult" };
}
