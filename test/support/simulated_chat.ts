/**
 * Runs chat participants in virtual time.
 *
 * @module
 */
import { ChatNode } from "../../apps/chat/chat_node.ts";
import { Chat } from "../../apps/chat/core/chat.ts";
import type { ChatEvent } from "../../apps/chat/core/event.ts";
import { MaliciousMember } from "../simulation/chat/malicious_member.ts";
import { overUdp } from "../../apps/chat/transports.ts";
import { SimulatedCluster } from "../../workbench/cluster/simulated_cluster.ts";

const PORT = 7400;
const CLUSTER_KEY = new Uint8Array(32).fill(1);

/** Starts participants on simulated hosts and collects their notices. */
class SimulatedChat extends SimulatedCluster {
  readonly notices: string[] = [];

  async join(name: string, seeds: readonly string[] = []): Promise<ChatNode> {
    const host = this.host(name);
    const { platform } = host.spawn();
    const peers = seeds.map((seed) => `${this.host(seed).ip}:${PORT}`);
    const node = await ChatNode.open({
      platform,
      dir: "/data",
      open: overUdp({ host: host.ip, port: PORT }, peers, [CLUSTER_KEY], platform),
      moderator: () => ({ check: () => ({ kind: "pass" }) }),
      onNotice: (line) => this.notices.push(line),
      onChange: () => {},
    });
    await node.execute({ kind: "join", name });
    return node;
  }

  /** Starts an attacker on the host `mallory` and gives it time to meet the other members. */
  async infiltrate(seed: string): Promise<MaliciousMember> {
    const host = this.host("mallory");
    const { platform } = host.spawn();
    const peers = [`${this.host(seed).ip}:${PORT}`];
    const open = overUdp({ host: host.ip, port: PORT }, peers, [CLUSTER_KEY], platform);
    const member = await MaliciousMember.open(open, platform);
    await this.sleep(3000);
    return member;
  }
}

export function simulateChat(work: (chat: SimulatedChat) => Promise<void>): Promise<void> {
  const chat = new SimulatedChat();
  return chat.run(() => work(chat));
}

/** Creates a participant without a network, whose events are appended to `all`. */
export function createParticipant(
  name: string,
  all: ChatEvent[],
  nowMs = (): number => 1000,
): Chat {
  const clocks = { nowMs, wallMs: nowMs, monotonicMs: () => 0 };
  return new Chat({ author: `${name}.1`, publish: (event) => void all.push(event), ...clocks });
}

export function messagesOf({ chat }: ChatNode): string[] {
  return chat.conversation.events.flatMap((event) => ("text" in event ? [event.text] : []));
}
