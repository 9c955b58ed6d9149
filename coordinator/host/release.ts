/**
 * Keeps different builds of hearsay out of one run, because they would misread each other's messages.
 * The run's configuration and each host's heartbeat carry a {@linkcode Release}, and both sides compare
 * the code hashes. Every release must be able to read those two fields, so they never change.
 *
 * A version number would not do, because a change to a message could forget to raise it.
 *
 * @module
 */
import { readCodeHash } from "../../lib/platform/code_hash.ts";
import { VERSION } from "../../lib/platform/version.ts";
import { printable } from "../../ui/terminal/printable.ts";
import { withHash } from "../../lib/format.ts";

/** The code that a process runs. Version 0.1.0 has no hash, and its hosts report neither field. */
export interface Release {
  readonly version?: string | undefined;
  readonly codeHash?: string | undefined;
}

const REMEDY = "use the same release or commit on every machine";

let own: { readonly version: string; readonly codeHash: string } | undefined;

/** Returns this process's release. The first call reads the sources, which may change afterward. */
export function ownRelease(): NonNullable<typeof own> {
  return (own ??= { version: VERSION, codeHash: readCodeHash() });
}

/** Says why this host cannot join a run, or returns `undefined` if both have the same code. */
export function explainOtherCoordinator(run: Release): string | undefined {
  if (run.codeHash === ownRelease().codeHash) return undefined;
  return `the host has ${describe(ownRelease())}, but the coordinator has ${describe(run)}; ${REMEDY}`;
}

/** Names a host whose code differs from that of its run, or returns `undefined` if there is none. */
export function explainOtherHost(
  run: Release,
  hosts: readonly (Release & { readonly name: string })[],
): string | undefined {
  const host = hosts.find(({ codeHash }) => codeHash !== run.codeHash);
  if (host === undefined) return undefined;
  return `host ${printable(host.name)} has ${describe(host)}, but the coordinator has ${describe(run)}; stop that host, and ${REMEDY}`;
}

function describe({ version, codeHash }: Release): string {
  if (version === undefined) return "hearsay 0.1.0 (it reports no version)";
  const name = `hearsay ${version}`;
  return printable(codeHash === undefined ? name : withHash(name, codeHash));
}
