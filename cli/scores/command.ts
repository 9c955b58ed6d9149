/**
 * `hearsay scores`: a node of a game's leaderboard that needs no database.
 *
 * @module
 */
import { Command, Option } from "commander";
import { UserError } from "../../robots/platform/user_error.ts";
import { SCORE_RULES } from "../../apps/scores/core/shared_scores.ts";
import { type ScoresOptions, ScoresServer } from "../../apps/scores/server.ts";
import { readKeys } from "../shared/key_file.ts";
import { readInput } from "../shared/read_input.ts";
import { choiceOption } from "../shared/shared_options.ts";
import { onSignals } from "../shared/signals.ts";
import { address, type Address, robotId, wholeNumber } from "../shared/values.ts";

/** An hour between two comparisons is as good as none. */
const INTERVAL_MS_MAX = 3_600_000;

interface Flags extends Omit<ScoresOptions, keyof Address | "token" | "keys" | "tls"> {
  readonly addr: Address;
  readonly tokenFile?: string;
  readonly keyFile?: string;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
}

export function scoresCommand(): Command {
  const count = wholeNumber(1, Number.MAX_SAFE_INTEGER);
  return new Command("scores")
    .description("Keep players' scores on several servers that gossip, without a database.")
    .addOption(
      new Option(
        "--id <name>",
        "name of this node, which no other one has (default: the machine's, and the port)",
      ).argParser(robotId),
    )
    .addOption(
      new Option("--addr <host:port>", "address to listen at")
        .argParser(address)
        .default(address("localhost:8081"), "localhost:8081"),
    )
    .addOption(
      new Option("--peers <addresses>", "other nodes: host:port,host:port")
        .argParser(addresses)
        .default([], "none"),
    )
    .addOption(
      new Option(
        "--advertise <host:port>",
        "where others reach this node, if not at --addr",
      ).argParser(advertised),
    )
    .addOption(
      new Option("--interval-ms <ms>", "between two comparisons with another node")
        .argParser(wholeNumber(10, INTERVAL_MS_MAX))
        .default(2000),
    )
    .addOption(
      new Option("--fanout <n>", "nodes that are told of a change at once; they pass it on")
        .argParser(wholeNumber(1, 100))
        .default(4),
    )
    .addOption(
      choiceOption("--merge <rule>", "which of several scores stands", SCORE_RULES, "last"),
    )
    .addOption(new Option("--dir <folder>", "keep scores there (default: in memory)"))
    .addOption(new Option("--token-file <file>", "who writes must send the token in this file"))
    .addOption(new Option("--key-file <file>", "nodes need the key in this file, one a line"))
    .addOption(new Option("--tls-cert <file>", "serve HTTPS with this certificate (PEM)"))
    .addOption(new Option("--tls-key <file>", "and this key"))
    .addOption(new Option("--no-get-updates", "take updates by POST alone"))
    .addOption(
      new Option("--players-max <n>", "refuse more players").argParser(count).default(1_000_000),
    )
    .addOption(
      new Option("--writes-per-second <n>", "from one address (default: no limit)").argParser(
        count,
      ),
    )
    .addHelpText(
      "after",
      `
Examples, in three terminals:
  hearsay scores --id node1 --addr localhost:8081 --peers localhost:8082,localhost:8083
  hearsay scores --id node2 --addr localhost:8082 --peers localhost:8081,localhost:8083
  hearsay scores --id node3 --addr localhost:8083 --peers localhost:8081,localhost:8082

  curl "http://localhost:8081/update?playerId=alice&score=100"
  curl "http://localhost:8082/state"`,
    )
    .action(perform);
}

async function perform(flags: Flags): Promise<void> {
  const { addr, tokenFile, keyFile, tlsCert, tlsKey, ...others } = flags;
  if ((tlsCert === undefined) !== (tlsKey === undefined))
    throw new UserError("cannot serve HTTPS because it takes both --tls-cert and --tls-key", 2);
  const interrupted = Promise.withResolvers<void>();
  const forget = onSignals(() => interrupted.resolve());
  try {
    const server = await ScoresServer.open({
      ...others,
      ...addr,
      warn: say,
      ...(tokenFile !== undefined && { token: readToken(tokenFile) }),
      ...(keyFile !== undefined && { keys: readKeys(keyFile) }),
      ...(tlsCert !== undefined && {
        tls: { cert: readText(tlsCert, "certificate"), key: readText(tlsKey!, "key") },
      }),
    });
    warn(flags);
    process.stdout.write(`${server.mesh.id} is at ${server.url}\n`);
    await interrupted.promise.finally(() => server.close());
  } finally {
    forget();
  }
}

/** One line when others than this machine's processes can do what they like. */
function warn({ addr: { host, port }, tokenFile, keyFile }: Flags): void {
  const isOpen = { scores: tokenFile === undefined, gossip: keyFile === undefined };
  if (/^(localhost|127\..*|::1)$/.test(host) || !(isOpen.scores || isOpen.gossip)) return;
  const what = isOpen.scores ? "change scores: set --token-file" : "gossip: set --key-file";
  const more = isOpen.scores && isOpen.gossip ? " and --key-file" : "";
  say(`whoever reaches ${host}:${port} can ${what}${more}`);
}

function say(line: string): void {
  process.stderr.write(`hearsay: ${line}\n`);
}

function readText(path: string, what: string): string {
  return readInput(path, what).toString("utf8");
}

function readToken(path: string): string {
  const token = readText(path, "token file").trim();
  if (token !== "") return token;
  throw new UserError(`cannot use the token file ${path}: it is empty`, 2);
}

function advertised(text: string): string {
  address(text);
  return text;
}

function addresses(text: string): readonly string[] {
  return text
    .split(",")
    .map((each) => each.trim())
    .filter((each) => each !== "")
    .map(advertised);
}
