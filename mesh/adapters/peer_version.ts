/**
 * Rejects libraries that are too old for their adapter.
 *
 * The packages accept any version of an optional peer, so that an unused adapter cannot block their
 * installation. Each adapter looks for a feature instead of a version number, because a bundled
 * application has no package.json to read. It imports its library as a namespace, because a missing
 * named import would fail before the check.
 *
 * @module
 */
import { InvalidValueError } from "../mod.ts";

/**
 * Checks for a feature that `library` has had since `version`.
 *
 * @throws InvalidValueError if `object` lacks the property `feature`.
 */
export function checkPeerVersion(
  library: string,
  version: string,
  object: object | undefined,
  feature: string,
): void {
  if (object !== undefined && feature in object) return;
  throw new InvalidValueError(
    `cannot use the mesh adapter: the installed ${library} is too old; upgrade it to ${version} or newer`,
  );
}
