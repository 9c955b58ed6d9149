/**
 * TLS options for `rediss://` connections: the files named by environment variables, and the server
 * name (SNI).
 *
 * @module
 */
import { isIP } from "node:net";
import type { ConnectionOptions } from "node:tls";

import { usageError } from "../lib/platform/user_error.ts";
import { CREDENTIAL_BYTES_MAX, readText } from "../lib/platform/read_input.ts";

/** Environment variables for the CA certificate, client certificate and client key paths (PEM). */
const VARIABLES = {
  ca: "HEARSAY_REDIS_CA",
  cert: "HEARSAY_REDIS_CERT",
  key: "HEARSAY_REDIS_KEY",
} as const;

/**
 * Reads the TLS files configured in `env`. If no CA file is set, the default certificate
 * authorities are trusted.
 *
 * @throws UserError (exit code 2) if a file is unreadable, or if the client certificate and key are
 *   not set together.
 */
export function tlsOptions(env: NodeJS.ProcessEnv): ConnectionOptions {
  const options: Pick<ConnectionOptions, "ca" | "cert" | "key"> = {};
  for (const [option, variable] of Object.entries(VARIABLES)) {
    const path = env[variable];
    if (path === undefined || path === "") continue;
    const text = readText(path, `${variable} file`, CREDENTIAL_BYTES_MAX);
    options[option as keyof typeof VARIABLES] = text;
  }
  if ((options.cert === undefined) !== (options.key === undefined)) {
    throw usageError(`${VARIABLES.cert} and ${VARIABLES.key} must be set together`);
  }
  return options;
}

/**
 * Adds the server name that a connection to `host` must send. Proxies route by this name, and Node
 * sends none by default. RFC 6066 does not allow an IP address as a server name.
 */
export function withServerName(tls: ConnectionOptions, host: string): ConnectionOptions {
  return isIP(host) === 0 ? { ...tls, servername: host.replace(/\.$/, "") } : tls;
}
