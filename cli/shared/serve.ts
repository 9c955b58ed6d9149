/**
 * `hearsay serve`: serves stored test results over HTTP.
 *
 * @module
 */
import { Command, InvalidArgumentError, Option } from "commander";
import type { ListenOptions, PageServer } from "../../ui/web/http_server.ts";
import { onSignals } from "./signals.ts";
import { PORT_MAX, integerInRange } from "./values.ts";

interface Flags extends ListenOptions {
  readonly store: string;
}

export function serveCommand(): Command {
  return new Command("serve")
    .description("Serve saved test results over HTTP. Press Ctrl-C to stop.")
    .addOption(
      new Option(
        "--store <directory>",
        "directory containing the results saved by 'hearsay test'",
      ).default("store"),
    )
    .addOption(portOption())
    .addOption(addressOption())
    .addOption(allowedHostsOption())
    .addHelpText(
      "after",
      `
Examples:
  hearsay serve
  hearsay serve --store results --port 9000
  hearsay serve --host 0.0.0.0

The server is read-only and has no authentication.`,
    )
    .action((flags: Flags) => serveUntilSignal(flags.store, flags));
}

export const portOption = (): Option =>
  new Option("-p, --port <n>", "port to listen on; 0 picks a free port")
    .argParser(integerInRange(0, PORT_MAX))
    .default(8080);

export const addressOption = (): Option =>
  new Option("-b, --host <name>", "address to listen on")
    .argParser(parseListenHost)
    .default("127.0.0.1");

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
