/**
 * Polls Redis for the stored attempt, early messages and words of the secret, and prints each change
 * as an {@linkcode Observation}. It shares no code with the job, and it writes nothing.
 *
 * Its arguments are the host and password of Redis, the name of the run, and the words.
 *
 * @module
 */
import { connect } from "node:net";
import { createInterface } from "node:readline";

export type Observation =
  | readonly [kind: "attempt", id: string | false, seed: string | false, isClaimed: boolean]
  /** How long before time zero the first message was stored, or `unset` if there is no time zero. */
  | readonly [kind: "gossip", earlyMs: number | "unset"]
  | readonly [kind: "words", ...keys: string[]];

const ATTEMPT_SCRIPT = `-- Observe the attempt.
local id, config = unpack(redis.call('HMGET', ARGV[1] .. 'run', 'id', 'config'))
local isClaimed = redis.call('EXISTS', ARGV[1] .. 'winner') == 1
return cjson.encode({'attempt', config and id, config and cjson.decode(config).seed, isClaimed})`;

/** Skips an attempt from before a restart, in which Redis may have lost time zero. */
const GOSSIP_SCRIPT = `-- Find early messages.
local id, server, state, zeroMs = unpack(redis.call('HMGET', ARGV[1], 'id', 'server', 'state', 'startedAtMs'))
local earlyMs = 0
if state == 'running' and redis.call('INFO', 'server'):find(server, 1, true) then
  for _, key in ipairs(redis.call('KEYS', '*:inbox:*')) do
    local entry = redis.call('XRANGE', key, '-', '+', 'COUNT', 1)[1]
    if entry and table.concat(entry[2]):find(id, 1, true) then
      earlyMs = zeroMs and math.max(earlyMs, zeroMs - entry[1]:match('%d+')) or 'unset'
    end
  end
end
return cjson.encode({'gossip', earlyMs})`;

const WORDS_SCRIPT = `-- Find the words.
local keys, found = redis.call('KEYS', '*'), {'words'}
table.sort(keys)
for _, key in ipairs(keys) do
  local value = redis.call('DUMP', key) or ''
  for _, word in ipairs(ARGV) do
    if value:find(word, 1, true) then table.insert(found, key) break end
  end
end
return cjson.encode(found)`;

const POLL_MS = 100;

/** The search for words reads every key, so only every tenth poll includes it. */
const POLLS_PER_SEARCH = 10;

/** A connection that a fault has silenced is replaced sooner than TCP would retransmit. */
const SILENCE_MS_MAX = 500;

const [host, password, run, ...words] = process.argv.slice(2);
const latest = new Map<string, string>();
observe();

function observe(): void {
  const socket = connect(6379, host);
  socket.write(`AUTH default ${password}\r\n`);
  const silence = setTimeout(() => socket.destroy(), SILENCE_MS_MAX);
  const evaluate = (script: string, ...args: string[]): void => {
    const parts = ["EVAL", script, "0", ...args].map((part) => `$${part.length}\r\n${part}\r\n`);
    socket.write(`*${parts.length}\r\n${parts.join("")}`);
  };
  let pollCount = 0;
  const polling = setInterval(() => {
    socket.write("ROLE\r\n");
    evaluate(ATTEMPT_SCRIPT, `hearsay:{${run}}:`);
    evaluate(GOSSIP_SCRIPT, `hearsay:{${run}}:run`);
    if (pollCount++ % POLLS_PER_SEARCH === 0) evaluate(WORDS_SCRIPT, ...words);
  }, POLL_MS);
  socket.on("close", () => {
    clearInterval(polling);
    setTimeout(observe, POLL_MS);
  });
  // The connection closes after an error.
  const lines = createInterface(socket.on("error", () => {})).on("error", () => {});
  lines.on("line", (line) => {
    silence.refresh();
    if (line.startsWith("-ERR")) throw new Error(line);
    // After a failover, only a new connection reaches the primary.
    if (line === "slave") socket.destroy();
    if (!/^\[.*\]$/.test(line)) return;
    const [kind] = JSON.parse(line) as Observation;
    if (line !== latest.get(kind)) console.log(line);
    latest.set(kind, line);
  });
}
