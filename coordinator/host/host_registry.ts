/**
 * Tracks the hosts of a run through heartbeats in a Redis hash, and numbers them.
 *
 * @module
 */
import type { Attempt } from "../../robots/redis/attempt.ts";
import type { HostLoad } from "../policy/fair_share.ts";
import { HostLiveness } from "../policy/host_liveness.ts";
import { KEY_TTL_MS } from "../../redis/client.ts";
import { LEASE_MS } from "./leases.ts";
import type { Release } from "./release.ts";

/**
 * Stores a heartbeat and returns all hosts. The caller keeps its number unless it has none yet, or
 * another host took the number while the caller was considered dead. Numbers name the tick queues
 * and are reused, so the order of arrival is recorded separately.
 */
const ANNOUNCE_SCRIPT = `
local own = cjson.decode(ARGV[2])
local hosts = redis.call('HGETALL', KEYS[1])
local taken = { [0] = true }
local latest = 0
for i = 1, #hosts, 2 do
  if hosts[i] ~= ARGV[1] then
    local other = cjson.decode(hosts[i + 1])
    taken[other.number or 0] = true
    latest = math.max(latest, other.arrival or 0)
  end
end
own.arrival = own.arrival or latest + 1
if taken[own.number] then own.number = 0 end
while taken[own.number] do own.number = own.number + 1 end
redis.call('HSET', KEYS[1], ARGV[1], cjson.encode(own))
redis.call('PEXPIRE', KEYS[1], ${KEY_TTL_MS})
return redis.call('HGETALL', KEYS[1])`;

/** A live host of a run. */
export interface RegisteredHost extends HostLoad, Release {
  /** Label of the machine, which need not be unique. */
  readonly name: string;
  /** The lowest number, from 1, that no other host held when this host registered. */
  readonly number: number;
  /** Whether the host's system can pause a process. @default true */
  readonly canPause?: boolean;
}

export class HostRegistry {
  readonly #attempt: Attempt;
  readonly #self: Omit<RegisteredHost, "number">;
  readonly #hosts = new HostLiveness(LEASE_MS);
  #beat = 0;
  #number = 0;
  #arrival: number | undefined;

  constructor(attempt: Attempt, self: Omit<RegisteredHost, "number">) {
    this.#attempt = attempt;
    this.#self = self;
  }

  /** This host's number as of the last heartbeat, or 0 before the first one. */
  get number(): number {
    return this.#number;
  }

  /** Sends a heartbeat and returns all live hosts, including this one, in order of arrival. */
  async announce(nowMs: number, provenCapacity?: number): Promise<RegisteredHost[]> {
    this.#beat += 1;
    const { id: ownId, ...self } = this.#self;
    const heartbeat = JSON.stringify({
      ...self,
      provenCapacity,
      number: this.#number,
      arrival: this.#arrival,
      beat: this.#beat,
    });
    const { hosts } = this.#attempt.keys;
    const reply = await this.#attempt.eval(ANNOUNCE_SCRIPT, [hosts], [ownId, heartbeat]);
    const fields = reply as string[];
    const alive: RegisteredHost[] = [];
    const dead: string[] = [];
    for (let i = 0; i < fields.length; i += 2) {
      const id = fields[i]!;
      const { beat, ...host } = JSON.parse(fields[i + 1]!) as RegisteredHost & { beat: number };
      if (id === ownId) [this.#number, this.#arrival] = [host.number, host.arrival];
      if (this.#hosts.isAlive(id, beat, nowMs)) alive.push({ ...host, id });
      else dead.push(id);
    }
    // Remove the hosts that appear to be dead. If one was only slow, its next heartbeat registers
    // it again.
    if (dead.length > 0) await this.#attempt.write("HDEL", hosts, ...dead);
    return alive.sort((a, b) => (a.arrival ?? 0) - (b.arrival ?? 0));
  }

  /** Needs no fence, because no other attempt has a host with this ID. */
  async deregister(): Promise<void> {
    await this.#attempt.redis.hdel(this.#attempt.keys.hosts, this.#self.id);
  }
}
