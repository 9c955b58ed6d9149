/**
 * `hearsay watch HOST:PORT`: shows a mesh in the browser.
 *
 * @module
 */
import { watchMesh } from "../../apps/dashboard/watch_mesh.ts";
import { InvalidValueError } from "../../lib/errors.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import type { SeedError } from "../../mesh/mod.ts";
import type { ListenOptions } from "../../ui/web/http_server.ts";
import { type ClusterFlags, clusterOptionsOf, guestHost } from "../shared/mesh_flags.ts";
import { commandLogger, withFlagNames } from "../shared/mesh_logger.ts";
import { keepServingUntilSignal } from "../shared/serve.ts";
import { PORT_MAX } from "../shared/values.ts";
import { isTemporaryNode } from "./shell.ts";

/** A scores node prints an address that looks like a member's, but it gossips over HTTP. */
export const SCORES_HINT = "a scores node has no UDP address, so read its /metrics instead";

/** This command takes its seed as an argument instead of --peers. */
const MESH_FLAG_NAMES = { peers: "the address" };

/** Serves the dashboard of the mesh that has a node at `member` (HOST:PORT), until a signal arrives. */
export async function showMesh(member: string, flags: ListenOptions & ClusterFlags): Promise<void> {
  const { port, host, allowedHosts, keyFile } = flags;
  const memberPort = Number(member.split(":").at(-1));
  if (memberPort < 1 || memberPort > PORT_MAX) {
    throw new UserError(`cannot watch ${member}: its port must be from 1 to ${PORT_MAX}`, 2);
  }
  const connection = {
    ...clusterOptionsOf(flags),
    peers: [member],
    bind: { host: await guestHost({ keyFile, peers: [member] }) },
    logger: commandLogger((line) => process.stderr.write(`${line}\n`), MESH_FLAG_NAMES),
  };
  const options = {
    connection,
    port,
    host,
    allowedHosts,
    formatError: describeSeedError,
    isTemporary: isTemporaryNode,
  };
  const server = await watchMesh(options).catch((error: unknown) => {
    if (!(error instanceof InvalidValueError)) throw error;
    throw new UserError(`cannot watch ${member}: ${formatError(error.message)}`, 2);
  });
  await keepServingUntilSignal(server, "live");
}

function describeSeedError({ reason, message }: SeedError): string {
  return formatError(reason === "timeout" ? `${message}; ${SCORES_HINT}` : message);
}

function formatError(message: string): string {
  return withFlagNames(message, MESH_FLAG_NAMES);
}
