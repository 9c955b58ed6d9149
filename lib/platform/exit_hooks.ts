/**
 * Runs last actions when the process exits through `process.exit()`, an uncaught exception or an
 * unhandled rejection. Node runs no code when a signal that has no handler ends the process.
 *
 * @module
 */
import type { Cancel } from "../environment.ts";

/** All actions share one listener, because Node warns of a leak once an event has more than ten. */
const actions = new Set<() => void>();

let hasRunActions = false;

/** Calls `action` when the process exits, unless it is canceled. It must not throw or await. */
export function onExit(action: () => void): Cancel {
  // Run first, because a listener that throws or calls `process.exit()` prevents the later ones.
  if (actions.size === 0) process.prependListener("exit", runActions);
  actions.add(action);
  return () => {
    actions.delete(action);
    if (actions.size === 0) process.off("exit", runActions);
  };
}

/** Returns whether the exit actions have begun to run. */
export function isExiting(): boolean {
  return hasRunActions;
}

function runActions(): void {
  hasRunActions = true;
  for (const action of actions) action();
}
