/**
 * Explains refusals: finds the package behind a call that is not simulated, and the errors that the
 * simulation caused rather than the program.
 *
 * @module
 */

/** The reason for refusing a run, and an error whose stack shows the call. */
export interface Refusal {
  readonly message: string;
  readonly site: Error;
}

/** Bounds the search through a chain of causes, which may be circular. */
const CAUSES_MAX = 10;

/** Enough frames to reach the program's own code through several levels of `require`. */
const FRAMES_MAX = 100;

/** Matches the name of the innermost package in a path. */
const PACKAGE = /.*node_modules[/\\]((?:@[^/\\]+[/\\])?[^/\\]+)/;

/** Matches the frames of the simulator, which may itself be installed as a package. */
const OWN_FRAME = /[( ]node:|lab[/\\](clock|simulator)[/\\]/;

/** Matches the frame that starts a turn. The frames below it belong to the test runner. */
const TURN_FRAME = /#turn \(/;

/** Creates an error with enough frames, whatever limit the program has set. */
export function errorWithStack(message?: string): Error {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = FRAMES_MAX;
  const error = new Error(message);
  Error.stackTraceLimit = stackTraceLimit;
  return error;
}

/** Gives `site` a message that also names the packages in its stack, and returns it. */
export function describeCall(message: string, site: Error): Error {
  const frames = String(site.stack).split("\n").slice(1);
  const end = frames.findIndex((frame) => TURN_FRAME.test(frame));
  const names = frames
    .slice(0, end < 0 ? undefined : end)
    .filter((frame) => !OWN_FRAME.test(frame))
    .flatMap((frame) => packageOf(frame) ?? []);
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
  refusals: ReadonlyMap<string, Refusal>,
  error: unknown,
): Error | undefined {
  for (let each = error, i = 0; each instanceof Error && i < CAUSES_MAX; each = each.cause, i++)
    for (const [quote, { message, site }] of refusals)
      if (String(each.message).includes(quote)) return describeCall(message, site);
  return undefined;
}

/** Returns the name of the package that contains a file, given as a path, URL or stack frame. */
export function packageOf(location: string): string | undefined {
  return PACKAGE.exec(location)?.[1]!.replace("\\", "/");
}
