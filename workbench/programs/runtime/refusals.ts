/**
 * Explains refusals: finds the package behind a call that is not simulated, and the errors that the
 * simulation caused rather than the program.
 *
 * @module
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { inspect } from "node:util";
import { isInternalFrame } from "../../own_frames.ts";

/** The reason for refusing a run, and an error whose stack shows the call. */
export interface PendingRefusal {
  readonly message: string;
  readonly site: Error;
}

/** Bounds the search through a chain of causes, which may be circular. */
const CAUSES_MAX = 10;

/** Enough frames to reach the program's own code through several levels of `require`. */
const FRAMES_MAX = 100;

/** Matches the name of the innermost package in a path. */
const PACKAGE = /.*node_modules[/\\]((?:@[^/\\]+[/\\])?[^/\\]+)/;

/** Matches the frame that starts a turn. The frames below it belong to the test runner. */
const TURN_FRAME = /#turn \(/;

/** The latest call of the program that Node.js continues in later callbacks. */
const DEFERRED_CALLS = new AsyncLocalStorage<Error>();

/** For each call site, the deferred call that led to it. */
const EARLIER_SITES = new WeakMap<Error, Error | undefined>();

/** Runs a call that Node.js continues later, so that a refusal can still name its caller. */
export function withCallSite<T>(call: () => T): T {
  // Node.js may repeat the call itself, so one earlier site is kept. A longer chain would leak.
  const earlier = DEFERRED_CALLS.getStore();
  if (earlier !== undefined) EARLIER_SITES.delete(earlier);
  return DEFERRED_CALLS.run(errorWithStack(), call);
}

/** Creates an error with enough frames, whatever limit the program has set. */
export function errorWithStack(): Error {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = FRAMES_MAX;
  const error = new Error();
  Error.stackTraceLimit = stackTraceLimit;
  EARLIER_SITES.set(error, DEFERRED_CALLS.getStore());
  return error;
}

/** Gives `site` a message that also names the packages in its stack, and returns it. */
export function describeCall(message: string, site: Error): Error {
  const frames = callerFrames(site);
  const names = frames.flatMap((frame) => (!isInternalFrame(frame) && packageOf(frame)) || []);
  const [caller] = names;
  // The outermost package is the one that the program depends on, so the user knows its name.
  const user = names.at(-1) === caller ? "" : `, which ${names.at(-1)} uses`;
  site.message = caller ? `${message} (called by the package ${caller}${user})` : message;
  site.stack = [String(site), ...frames].join("\n");
  return site;
}

/**
 * Returns the refusal that `error` stands for, if it or one of its causes quotes an error that the
 * simulation gave the program.
 *
 * @param refusals Refusals by the message of such an error.
 */
export function refusalBehind(
  refusals: ReadonlyMap<string, PendingRefusal>,
  error: unknown,
): Error | undefined {
  for (let each = error, i = 0; each instanceof Error && i < CAUSES_MAX; each = each.cause, i++)
    for (const [quote, { message, site }] of refusals)
      if (String(each).includes(quote)) return describeCall(message, site);
  return undefined;
}

/** Describes an error with only the program's own frames, because the others may vary between runs. */
export function describeUncaught(error: unknown): string {
  if (!(error instanceof Error)) return inspect(error);
  const frames = callerFrames(error).filter(
    (each) => /^\s+at .*:\d/.test(each) && !isInternalFrame(each),
  );
  return [String(error), ...frames].join("\n");
}

/** Returns the name of the package that contains a file, given as a path, URL or stack frame. */
export function packageOf(location: string): string | undefined {
  return PACKAGE.exec(location)?.[1]!.replace("\\", "/");
}

/** Returns the frames of `site`, or of the deferred call before it if none is the program's. */
function callerFrames(site: Error): string[] {
  const frames = String(site.stack).split("\n");
  const end = frames.findIndex((frame) => TURN_FRAME.test(frame));
  const own = frames.slice(1, end < 0 ? undefined : end);
  const earlier = own.every(isInternalFrame) && EARLIER_SITES.get(site);
  return earlier ? callerFrames(earlier) : own;
}
