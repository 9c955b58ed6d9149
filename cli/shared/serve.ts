/**
 * `hearsay serve`: the tests of a store in the browser.
 *
 * @module
 */
import { Command, InvalidArgumentError, Option } from "commander";
import type { PageServer } from "../../coordinator/ui/web/http_server.ts";
import { serveStore } from "../../coordinator/workbench/page/store_server.ts";
import { onSignals } from "./signals.ts";
import { PORT_MAX, wholeNumber } from "./values.ts";

interface Flags {
  readonly store: string;
  readonly port: number;
  readonly host: string;
}

export function serveCommand(): Command {
  return new Command("serve")
    .description("Show the tests of a store in the browser, until Ctrl-C.")
    .addOption(
      new Option("--store <folder>", "where hearsay test put its results").default("store"),
    )
    .addOption(portOption())
    .addOption(addressOption())
    .addHelpText(
      "after",
      `
Examples:
  hearsay serve
  hearsay serve --store results --port 9000
  hearsay serve --host 0.0.0.0

Everybody who reaches the address can read the store; nobody can change it.`,
    )
    .action((flags: Flags) => serveUntilSignal(flags.store, flags));
}

export const portOption = (): Option =>
  new Option("-p, --port <n>", "port to listen on; 0: any that is free")
    .argParser(wholeNumber(0, PORT_MAX))
    .default(8080);

export const addressOption = (): Option =>
  new Option("-b, --host <name>", "address to listen on").argParser(address).default("127.0.0.1");

/** Shows a store of tests until Ctrl-C. */
export async function serveUntilSignal(
  store: string,
  { port, host }: Pick<Flags, "port" | "host">,
): Promise<void> {
  await untilSignal(await serveStore(store, port, host), `${store} is shown`);
}

/** Says where `what` is, and closes the server at Ctrl-C. */
export async function untilSignal(server: PageServer, what: string): Promise<void> {
  const interrupted = Promise.withResolvers<void>();
  const forget = onSignals(() => interrupted.resolve());
  process.stdout.write(`${what} at ${server.url} until Ctrl-C\n`);
  await interrupted.promise;
  await server.close();
  forget();
}

/** Node takes an empty address for all addresses. */
function address(text: string): string {
  if (text.trim() !== "") return text;
  throw new InvalidArgumentError("It must be a name or an address.");
}
