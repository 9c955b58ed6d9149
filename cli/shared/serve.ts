/**
 * Options and lifetime of the commands that serve a web page.
 *
 * @module
 */
import { type Command, InvalidArgumentError, Option } from "commander";
import type { ListenOptions, PageServer } from "../../ui/web/http_server.ts";
import { onSignals } from "./signals.ts";
import { type Address, bindAddress, integerInRange, LOOPBACK, PORT_MAX } from "./values.ts";
import { printable } from "../../ui/terminal/printable.ts";

const PAGE_PORT_DEFAULT = 8080;

/** The options that {@linkcode withPageOptions} adds. */
export interface PageFlags extends Partial<ListenOptions> {
  readonly bind: Address;
}

/**
 * Adds the options of a command that serves a page. They do not read `HEARSAY_BIND`, which belongs
 * to a mesh node.
 */
export function withPageOptions<T extends Command>(command: T, defaultPort = PAGE_PORT_DEFAULT): T {
  const defaultText = defaultPort === 0 ? "a free port" : `${LOOPBACK}:${defaultPort}`;
  return command
    .addOption(
      new Option("--bind <address>", "address of the page: HOST:PORT, HOST or PORT")
        .argParser(bindAddress(defaultPort))
        .default({ host: LOOPBACK, port: defaultPort }, defaultText)
        .conflicts(["port", "host"]),
    )
    // Maelstrom's names for the two parts of --bind.
    .addOption(new Option("-p, --port <n>").argParser(integerInRange(0, PORT_MAX)).hideHelp())
    .addOption(new Option("-b, --host <hostname>").argParser(parseListenHost).hideHelp())
    .addOption(allowedHostsOption());
}

export function listenOptionsOf({ bind, port, host, allowedHosts }: PageFlags): ListenOptions {
  return { host: host ?? (bind.host || "0.0.0.0"), port: port ?? bind.port, allowedHosts };
}

export const allowedHostsOption = (): Option =>
  new Option(
    "--allowed-hosts <names>",
    "more names to accept in the Host header, such as a proxy's, comma-separated; .example.com includes subdomains",
  )
    .env("HEARSAY_ALLOWED_HOSTS")
    .argParser(parseAllowedHosts);

/** Prints `label` and the server's URL, waits for Ctrl-C, and then closes the server. */
export async function keepServingUntilSignal(server: PageServer, label: string): Promise<void> {
  const interrupted = Promise.withResolvers<void>();
  const removeHandlers = onSignals(() => interrupted.resolve());
  process.stdout.write(`${printable(label)} at ${server.url} until Ctrl-C\n`);
  await interrupted.promise;
  await server.close();
  removeHandlers();
}

/**
 * Validates a listen address. An empty string is rejected because Node.js would then listen on all
 * interfaces.
 */
function parseListenHost(text: string): string {
  if (text.trim() !== "") return text;
  throw new InvalidArgumentError("Expected a host name or IP address.");
}

function parseAllowedHosts(text: string): string[] {
  const names = text.split(/[\s,]+/).filter((name) => name !== "");
  if (names.every((name) => /^(\*|[\w.-]+(:\d+)?)$/.test(name))) return names;
  throw new InvalidArgumentError("Expected names such as app.example.com, .example.com or *.");
}
