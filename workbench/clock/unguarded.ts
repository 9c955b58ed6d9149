/**
 * Access to the built-ins behind the nondeterminism guards. The guards stay installed after the
 * first simulation, so a module that saves a global when it is imported may be saving a guard.
 *
 * @module
 */

/** Maps each installed guard to the function that it wraps. */
export const GUARDS = new WeakMap<object, object>();

/** Returns the function that `builtIn` guards, or `builtIn` itself if it is not a guard. */
export function unguarded<T extends object>(builtIn: T): T {
  return (GUARDS.get(builtIn) ?? builtIn) as T;
}
