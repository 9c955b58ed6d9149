/**
 * `hearsay serve`: serves stored test results over HTTP.
 *
 * @module
 */
import { Command, InvalidArgumentError, Option } from "commander";
import type { ListenOptions, PageServer } from "../../ui/web/http_server.ts";
import { onSignals } from "./signals.ts";
import { type Address, bindAddress, integerInRange, LOOPBACK, PORT_MAX } from "./values.ts";

const PAGE_PORT_DEFAULT = 8080;

/** The options that {@linkcode withPageOptions} adds. */
export interface PageFlags extends Partial<ListenOptions> {
  readonly bind: Address;
}

interface Flags extends PageFlags {
  readonly store: string;
}

export function serveCommand(): Command {
  return withPageOptions(new Command("serve"))
    .description("Serve saved test results over HTTP. Press Ctrl-C to stop.")
    .addOption(
      new Option(
        "--store <directory>",
        "directory containing the results saved by 'hearsay test'",
      ).default("store"),
    )
    .addHelpText(
      "after",
      `
Examples:
  hearsay serve
  hearsay serve --store results --bind 9000
  hearsay serve --bind 0.0.0.0

The server is read-only and has no authentication.`,
    )
    .action((flags: Flags) => serveUntilSignal(flags.store, listenOptionsOf(flags)));
}

/**
 * Adds the options of a command that serves a page. They do not read `HEARSAY_BIND`, which belongs
 * to a mesh node.
 */
export function withPageOptions(command: Command, defaultPort = PAGE_PORT_DEFAULT): Command {
  const defaultText = defaultPort === 0 ? "a free port" : `${LOOPBACK}:${defaultPort}`;
  return (
    command
      .addOption(
        new Option("--bind <address>", "address of the page: HOST:PORT, HOST or PORT")
          .argParser(bindAddress(defaultPort))
          .default({ host: LOOPBACK, port: defaultPort }, defaultText)
          .conflicts(["port", "host"]),
      )
      // Maelstrom's names for the two parts of --bind.
      .addOption(new Option("-p, --port <n>").argParser(integerInRange(0, PORT_MAX)).hideHelp())
      .addOption(new Option("-b, --host <hostname>").argParser(parseListenHost).hideHelp())
      .addOption(allowedHostsOption())
  );
}

export function listenOptionsOf({ bind, port, host, allowedHosts }: PageFlags): ListenOptions {
  return { host: host ?? (bind.host || "0.0.0.0"), port: port ?? bind.port, allowedHosts };
}

export const allowedHostsOption = (): Option =>
  new Option(
    "--allowed-hosts <names>",
    "comma-separated extra names to accept in the Host header, such as a proxy's; .example.com includes subdomains",
  )
    .env("HEARSAY_ALLOWED_HOSTS")
    .argParser(parseAllowedHosts);

/** Serves the test results in the `store` directory until the user presses Ctrl-C. */
export async function serveUntilSignal(store: string, options: ListenOptions): Promise<void> {
  // Import the server lazily, so that commands that use only the options above start faster.
  const { serveStore } = await import("../../lab/workbench/page/store_server.ts");
  await keepServingUntilSignal(await serveStore(store, options), `Serving ${store}`);
}

/** Prints `label` and the server's URL, waits for Ctrl-C, and then closes the server. */
export async function keepServingUntilSignal(server: PageServer, label: string): Promise<void> {
  const interrupted = Promise.withResolvers<void>();
  const removeHandlers = onSignals(() => interrupted.resolve());
  process.stdout.write(`${label} at ${server.url} until Ctrl-C\n`);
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
