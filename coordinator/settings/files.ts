/**
 * Reads the files that settings name. The playground replaces this module, so the rest of planning
 * must not use Node's modules.
 *
 * @module
 */
import { existsSync } from "node:fs";
import { InvalidValueError } from "../../lib/errors.ts";
import type { Latency } from "../../lib/gossip/network.ts";
import { type ParameterValues, withoutParameters } from "../../lib/gossip/parameters.ts";
import { TOPOLOGY_NAMES } from "../../lib/gossip/topology.ts";
import { MIB, readInput, readText } from "../../lib/platform/read_input.ts";
import { type EdgeList, parseEdgeList } from "../../lib/tables/edge_list.ts";
import { parseLatencyMatrix } from "../../lib/tables/latency_matrix.ts";
import { PROTOCOL_NAMES } from "../../robots/protocols/choice.ts";
import { importedName, loadProtocol, type ProtocolSource } from "../../robots/protocols/compile.ts";
import { readProtocolFile } from "../../robots/protocols/read_file.ts";
import { SECRET_BYTES_MAX } from "../../robots/secret/split.ts";
import type { SettingValues } from "../../robots/settings.ts";
import { DEFAULT_SECRET, type RunOptions } from "../options.ts";
import { isText } from "../terminal/secret_lines.ts";

/** Room for about ten million edges. Parsing them takes several times as much memory. */
const EDGE_LIST_BYTES_MAX = 128 * MIB;

/** Ample for the largest matrix with padding and comments. */
const MATRIX_BYTES_MAX = MIB;

/** Size above which a secret is split into chunks, because the overhead per word would dominate. */
const WORD_SPLIT_BYTES_MAX = 64 * 1024;

/** Default chunk size. A 1 MB secret spreads at least three times faster than as words. */
const CHUNK_BYTES_DEFAULT = 4096;

/** Loads a protocol. A built-in name wins over a file of the same name. */
export function readProtocol(
  name: string,
  given: ParameterValues,
): Pick<RunOptions, "protocol" | "protocolSource"> {
  const source = PROTOCOL_NAMES.includes(name)
    ? undefined
    : readProtocolFile(existing(name, PROTOCOL_NAMES));
  return { protocol: loadProtocol(name, given, source), protocolSource: source };
}

/** Lists the files that a plan was read from, which no output may replace. */
export function inputFiles(
  { secretFile, faults, topology = "complete", latency }: SettingValues,
  source: ProtocolSource | undefined,
): string[] {
  const imports = source?.imports?.map(({ path }) => importedName(source.name, path));
  const edgeList = [withoutParameters(topology)].filter((name) => !TOPOLOGY_NAMES.includes(name));
  return [secretFile, faults, edgeList, latency, source?.name, imports]
    .flat()
    .filter((path) => typeof path === "string");
}

/** Reads the secret, and chooses the size of its chunks unless it is split into words. */
export function readSecret(given: SettingValues): Pick<RunOptions, "secret" | "chunkBytes"> {
  const { secret: text = DEFAULT_SECRET, secretFile, chunkBytes } = given;
  const secret =
    secretFile === undefined
      ? Buffer.from(text)
      : readInput(secretFile, "secret", SECRET_BYTES_MAX);
  const isWords = secret.length <= WORD_SPLIT_BYTES_MAX && isText(secret);
  return { secret, chunkBytes: chunkBytes ?? (isWords ? undefined : CHUNK_BYTES_DEFAULT) };
}

export function readLatencyMatrix(path: string): Latency {
  if (!existsSync(path)) {
    throw new InvalidValueError(
      process.env["HEARSAY_COMPOSE_PROJECT"] !== undefined && /\.csv$|\//i.test(path)
        ? "the container has no such file; Compose mounts the file in HEARSAY_LATENCY_FILE"
        : "no such file, and not a value such as 50ms, a range such as 20ms..80ms, or edges",
    );
  }
  return parseLatencyMatrix(readText(path, "latency matrix", MATRIX_BYTES_MAX), path);
}

/** Reads an edge list, which may be compressed, as SNAP's downloads are. */
export function readEdgeList(
  path: string,
  given: ParameterValues,
  hasLatencies: boolean,
): EdgeList {
  const file = existing(path, TOPOLOGY_NAMES);
  return parseEdgeList(
    readText(file, "edge list", EDGE_LIST_BYTES_MAX, { mayBeGzip: true }),
    given,
    hasLatencies,
  );
}

/** Returns a name that is not built in. @throws InvalidValueError unless it is a file. */
function existing(name: string, builtIn: readonly string[]): string {
  if (existsSync(name)) return name;
  if (process.env["HEARSAY_COMPOSE_PROJECT"] !== undefined && /[./]/.test(name)) {
    throw new InvalidValueError(
      "the container has no such file; Compose mounts HEARSAY_PROTOCOL_FILE, HEARSAY_PROTOCOL_DIR and HEARSAY_TOPOLOGY_FILE",
    );
  }
  const hint = /[:,=]/.test(name.slice("C:".length)) ? "; write each parameter as :name=value" : "";
  throw new InvalidValueError(`no such file, and not one of ${builtIn.join(", ")}${hint}`);
}
