/**
 * Synchronous counterpart of `driveAsync`, for tests of the shrinkers.
 *
 * @module
 */

/** Runs a generator to completion synchronously, passing each yielded value to `respond`. */
export function driveSync<Request, Response, Result>(
  generator: Generator<Request, Result, Response>,
  respond: (request: Request) => Response,
): Result {
  let next = generator.next();
  while (next.done !== true) next = generator.next(respond(next.value));
  return next.value;
}
