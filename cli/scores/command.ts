/**
 * `hearsay scores`: runs one node of a replicated game leaderboard.
 *
 * @module
 */
import { Command, InvalidArgumentError, Option } from "commander";
import { UserError } from "../../lib/platform/user_error.ts";
import { SCORE_RULES } from "../../apps/scores/core/shared_scores.ts";
import { type ScoresOptions, ScoresServer } from "../../apps/scores/server.ts";
import { readToken } from "../shared/key_file.ts";
import {
  advertiseOption,
  bindOption,
  bootstrapExpectOption,
  clusterOptionsOf,
  dataDirOption,
  idOption,
  peersOption,
} from "../shared/mesh_flags.ts";
import { clusterOption, keyFileOption } from "../shared/shared_options.ts";
import { commandLogger, withFlagNames } from "../shared/mesh_logger.ts";
import { CREDENTIAL_BYTES_MAX, readText } from "../../lib/platform/read_input.ts";
import { allowedHostsOption } from "../shared/serve.ts";
import { onSignals } from "../shared/signals.ts";
import {
  type Address,
  bindAddress,
  durationOption,
  integerInRange,
  RenamedOption,
} from "../shared/values.ts";
import { printNotice } from "../../ui/terminal/wrap.ts";

/** Maximum value of `--gossip-interval`. A longer interval would effectively disable anti-entropy. */
const INTERVAL_MS_MAX = 3_600_000;

const PORT_DEFAULT = 8081;

interface Flags extends Omit<ScoresOptions, keyof Address | "token" | "keys" | "tls"> {
  readonly bind: Address;
  readonly tokenFile?: string;
  readonly keyFile?: string;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
}

export function scoresCommand(): Command {
  const count = integerInRange(1, Number.MAX_SAFE_INTEGER);
  return new Command("scores")
    .description("Run a leaderboard server that replicates scores by gossip and needs no database.")
    .optionsGroup("Common options:")
    .addOption(idOption("derived from the hostname and address"))
    .addOption(
      bindOption(PORT_DEFAULT).default(
        { host: "localhost", port: PORT_DEFAULT },
        `localhost:${PORT_DEFAULT}`,
      ),
    )
    // Gossiper's name for --bind.
    .addOption(
      new RenamedOption("--addr <address>", "bind", "")
        .argParser(bindAddress(PORT_DEFAULT))
        .hideHelp(),
    )
    .addOption(peersOption())
    .addOption(
      new Option("--merge <rule>", "how to combine a new score with the player's existing score")
        .choices(SCORE_RULES)
        .default("last"),
    )
    .addOption(
      dataDirOption("directory in which to persist scores (default: keep scores in memory only)"),
    )
    .optionsGroup("Cluster:")
    .addOption(bootstrapExpectOption())
    .addOption(advertiseOption())
    .addOption(clusterOption())
    .addOption(
      durationOption(
        "--gossip-interval",
        "intervalMs",
        "time between anti-entropy syncs with a peer",
        { minMs: 10, maxMs: INTERVAL_MS_MAX, defaultMs: 2000 },
      ),
    )
    .addOption(
      new Option("--fanout <n>", "number of peers to push each change to")
        .argParser(integerInRange(1, 100))
        .default(4),
    )
    .optionsGroup("Security and limits:")
    .addOption(
      new Option(
        "--token-file <file>",
        "file containing the bearer token required for writes; without --key-file, nodes need the same token to join",
      ).env("HEARSAY_TOKEN_FILE"),
    )
    .addOption(keyFileOption())
    .addOption(
      new Option(
        "--insecure",
        "let anyone who can reach the node change scores and, without --key-file, join the cluster",
      ).conflicts("tokenFile"),
    )
    .addOption(new Option("--tls-cert <file>", "serve HTTPS with this certificate (PEM)"))
    .addOption(new Option("--tls-key <file>", "TLS private key (PEM)"))
    .addOption(allowedHostsOption())
    .addOption(
      new Option(
        "--cors <origin>",
        "allow pages from this origin, such as http://localhost:3000, to read and write scores; comma-separated or repeated",
      )
        .env("HEARSAY_CORS")
        .argParser(addOrigins),
    )
    .addOption(
      new Option("--players-max <n>", "maximum number of players on the leaderboard")
        .argParser(count)
        .default(1_000_000),
    )
    .addOption(
      new Option(
        "--writes-per-second <n>",
        "maximum number of writes per second from each client IP address (default: no limit)",
      ).argParser(count),
    )
    .addHelpText(
      "after",
      `
Examples, each in its own terminal:
  hearsay scores --bind 8081
  hearsay scores --bind 8082 --peers localhost:8081

Submit scores to one server and read them from the other:
  curl "http://localhost:8081/update?playerId=alice&score=100"
  curl "http://localhost:8081/update" -d playerId=bob -d score=90
  curl "http://localhost:8082/state"

A non-loopback address requires --token-file. With only --key-file, a node on
such an address is read-only.`,
    )
    .action(runServer);
}

async function runServer(flags: Flags): Promise<void> {
  const { bind, tokenFile, tlsCert, tlsKey, ...others } = flags;
  if ((tlsCert === undefined) !== (tlsKey === undefined))
    throw new UserError("cannot serve HTTPS: both --tls-cert and --tls-key are required", 2);
  const interrupted = Promise.withResolvers<NodeJS.Signals>();
  const removeHandlers = onSignals(interrupted.resolve);
  try {
    const server = await ScoresServer.open({
      ...others,
      ...bind,
      warn: printNotice,
      formatMessage: withFlagNames,
      logger: commandLogger(printNotice),
      ...(tokenFile !== undefined && { token: readToken(tokenFile) }),
      ...clusterOptionsOf(flags),
      ...(tlsCert !== undefined && {
        tls: {
          cert: readText(tlsCert, "certificate", CREDENTIAL_BYTES_MAX),
          key: readText(tlsKey!, "key", CREDENTIAL_BYTES_MAX),
        },
      }),
    });
    process.stdout.write(`${server.mesh.id} listening on ${server.url}\n`);
    // A user who presses Ctrl-C does not want to wait for the connections of an open browser.
    if ((await interrupted.promise) === "SIGTERM") await server.drainClients();
    await server.close();
  } finally {
    removeHandlers();
  }
}

function addOrigins(text: string, previous: readonly string[] = []): readonly string[] {
  return [...previous, ...text.split(",").filter(Boolean).map(parseOrigin)];
}

/** Normalizes an origin to the form that browsers send. A wildcard would disable the CSRF check. */
function parseOrigin(text: string): string {
  const url = URL.parse(text);
  if (url !== null && url.href === `${url.origin}/` && !text.includes("*")) return url.origin;
  throw new InvalidArgumentError(
    "Expected an origin such as http://localhost:3000, without a path or wildcard.",
  );
}
