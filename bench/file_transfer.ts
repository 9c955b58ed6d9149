/**
 * Benchmarks a real run whose robots share a link of limited bandwidth to Redis. The baselines are
 * physical floors: the bytes that the robots lack, and the time that the link needs for them.
 *
 * @module
 */
import { randomBytes } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { slowLink } from "../tools/slow_link.ts";
import { median } from "../tools/statistics.ts";
import { atMost, type BenchContext, type Benchmark, type Measurement } from "./benchmark.ts";
import { realRun, temporaryDirectory } from "./command.ts";
import { figure } from "./report.ts";
import { ratio } from "./rounds.ts";

const ROBOTS = 10;
const COPIES = 2;
const MBIT_PER_SEC = 100;

export const fileTransfer: Benchmark = {
  name: "file-transfer",
  description: "a file over a slow link vs. the link's capacity",
  headlineRowCount: 2,
  run,
};

async function run({ redisUrl, quick, progress }: BenchContext): Promise<Measurement> {
  const secretMb = quick ? 1 : 10;
  const lackedMb = secretMb * (ROBOTS - COPIES);
  const linkSec = (8 * lackedMb) / MBIT_PER_SEC;
  const receivedMb: number[] = [];
  const convergedSec: number[] = [];
  for (let round = 1; round <= (quick ? 1 : 3); round++) {
    progress(`run ${round}`);
    const { downloadedBytes, convergedMs } = await transfer(redisUrl, secretMb * 1e6);
    receivedMb.push(downloadedBytes / 1e6 - COPIES * secretMb);
    convergedSec.push(convergedMs / 1000);
  }
  const size = `${secretMb} MB, ${ROBOTS} robots, ${MBIT_PER_SEC} Mbit/s`;
  const rows = [
    {
      label: `bytes received, ${size}`,
      ours: `${figure(median(receivedMb))} MB`,
      baseline: `${lackedMb} MB lacked`,
      ...ratio(
        receivedMb,
        receivedMb.map(() => lackedMb),
      ),
      target: atMost(1.3),
    },
    {
      label: `time until all have the file, ${size}`,
      ours: `${figure(median(convergedSec))} s`,
      baseline: `${linkSec} s on the link`,
      ...ratio(
        convergedSec,
        convergedSec.map(() => linkSec),
      ),
      target: atMost(2),
    },
  ];
  return { rows };
}

async function transfer(
  redisUrl: string,
  secretBytes: number,
): Promise<{ downloadedBytes: number; convergedMs: number }> {
  const link = await slowLink(redisUrl, MBIT_PER_SEC);
  using directory = temporaryDirectory();
  const secretFile = join(directory.path, "secret");
  await writeFile(secretFile, randomBytes(secretBytes));
  try {
    const { convergedMs } = await realRun(link.url, [
      "--wait-for-all",
      "--loss=0",
      `--robots=${ROBOTS}`,
      `--copies=${COPIES}`,
      `--secret-file=${secretFile}`,
    ]);
    return { downloadedBytes: link.bytes.down, convergedMs: convergedMs! };
  } finally {
    link[Symbol.dispose]();
  }
}
