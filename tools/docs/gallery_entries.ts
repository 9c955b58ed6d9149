/**
 * The entries of docs/results/gallery.md: their text, their commands and their independent values.
 *
 * @module
 */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { formatValue } from "../../lab/charts/summary.ts";
import { estimateMean } from "../../lab/experiment/estimates.ts";
import { ROOT } from "../entries.ts";
import { mean, median } from "../statistics.ts";

/** The value of each option that an experiment varies. */
export type Levels = Readonly<Record<string, string>>;

interface Source {
  readonly kind: "formula" | "independent script" | "real system";
  /** The name in the legend. @default kind */
  readonly label?: string;
  readonly text: string;
  /** Returns `undefined` for a combination in which the real system was not measured. */
  readonly valueAt: (levels: Levels) => number | undefined;
  readonly commandAt?: (levels: Levels) => string;
}

export interface GalleryEntry {
  /** The name of the chart and of the CSV file. */
  readonly name: string;
  readonly question: string;
  /** The labels of the chart's axes, which must fit its thumbnail. */
  readonly axes: { readonly x: string; readonly y: string };
  /** Returns the one-line answer. `at` gives the mean of the first combination with those levels. */
  readonly answer: (at: (levels: Levels) => number) => string;
  readonly explanation: string;
  /** The lines of the command. The entry compares the measurement that it shows first. */
  readonly options: readonly string[];
  /** The combination that the list of checks shows. */
  readonly headline: { readonly label: string; readonly levels: Levels };
  readonly source: Source;
  /** The allowed difference, as a fraction. A real system has about that of its benchmark. */
  readonly tolerance?: number;
  /** Whether the chart shows the distribution over the runs instead of the means. */
  readonly isCumulative?: boolean;
  /** Whether the entry shows a wrong prediction. Its headline must then be outside the tolerance. */
  readonly isFailure?: boolean;
}

const SERF = JSON.parse(readResult("serf.json")) as {
  agents: number;
  kills: { verdictS: number }[];
  loss: number;
  falseSuspicionsPerMinute: { tcpOpen: number[]; tcpBlocked: number[] };
};
const SERF_VERDICT_S = estimateMean(SERF.kills.map(({ verdictS }) => verdictS));
const SERF_FALSE_SUSPICIONS = mean(SERF.falseSuspicionsPerMinute.tcpOpen);
const REDIS = JSON.parse(readResult("redis_cluster.json")) as {
  server: string;
  clusters: { masters: number; timeoutMs: number; bytesPerS: number }[];
};
const BENCHMARKS = JSON.parse(readResult("benchmarks.json")) as Record<
  string,
  { rows: { label: string; ours: string }[] }
>;

export const GALLERY: Readonly<Record<string, readonly GalleryEntry[]>> = {
  Spreading: [
    {
      name: "rounds",
      question: "How fast does gossip spread?",
      axes: { x: "robots", y: "rounds until all know" },
      answer: (at) =>
        `A word reaches 100 robots in ${whole(at({ robots: "100", exchange: "push-pull" }))} rounds, and 10,000 in only ${whole(at({ robots: "10000", exchange: "push-pull" }))}.`,
      explanation: `In each round, every robot contacts one random peer. Ten times as many robots need only a few extra rounds.
        Sending the word to a random peer (*push*) takes
        about twice as long as also asking for it (*push-pull*), because the last robots must wait to be contacted.`,
      options: [
        "--robots 100,1000,10000 --exchange push,pull,push-pull",
        "--synchronous --seeds 30",
      ],
      headline: {
        label: "Rounds of push-pull among 10,000 robots",
        levels: { robots: "10000", exchange: "push-pull" },
      },
      source: script(
        "spread runs=300",
        "The script lets every robot contact one random peer per round.",
      ),
    },
    {
      name: "loss",
      question: "How much does loss slow it down?",
      axes: { x: "fraction of messages lost", y: "rounds until all know" },
      answer: (at) =>
        `If half of all messages are lost, 1,000 robots need ${whole(at({ loss: "0.5", exchange: "push-pull" }))} rounds instead of ${whole(at({ loss: "0", exchange: "push-pull" }))}.`,
      explanation: `The default protocol, *anti-entropy*, never stops trying, so loss costs time, but every robot gets the word. Push suffers most, because it needs three
        messages to arrive (summary, request, update), and pull only two. Textbook push sends the word in one message, so loss slows it less.`,
      options: [
        "--loss 0,0.25,0.5 --exchange push,pull,push-pull",
        "--robots 1000 --synchronous --seeds 30",
      ],
      headline: {
        label: "Rounds of push-pull at 50% loss",
        levels: { loss: "0.5", exchange: "push-pull" },
      },
      source: script(
        "spread runs=300 robots=1000",
        "In the script, at a loss rate p, a pull succeeds with probability (1−p)², and a push with (1−p)³.",
      ),
    },
    {
      name: "topology",
      question: "Does the topology matter?",
      axes: { x: "robots", y: "rounds until all know" },
      answer: (at) =>
        `Yes: 1,024 robots need ${whole(at({ robots: "1024", topology: "ring" }))} rounds on a ring, and ${whole(at({ robots: "1024", topology: "complete" }))} if all are connected.`,
      explanation: `A word moves at most one hop per round, so long paths dominate. Four times as many robots need four times the rounds on a
        ring, twice the rounds on a grid, and fewer than two extra rounds if any robot can contact any other.`,
      options: ["--robots 64,256,1024 --topology ring,grid,complete", "--synchronous --seeds 20"],
      headline: {
        label: "Rounds on a ring of 1,024",
        levels: { robots: "1024", topology: "ring" },
      },
      source: script("spread runs=100", "The script runs push-pull from a random robot."),
    },
    {
      name: "rumor",
      question: "How many robots does a rumor miss?",
      axes: { x: "useless pushes before stopping (k)", y: "fraction of robots missed" },
      answer: (at) =>
        `It misses ${roundedPercent(at({ k: "1" }))} if robots stop at the first peer that already knew it.`,
      explanation: `A robot stops pushing a rumor after k peers in a row already knew it, so gossip ends by itself and misses a fraction of the
        robots: the *residue*. Increasing k by one divides the residue by about three or more, but even with k = 5, most runs miss a robot.`,
      options: [
        "--protocol rumor:k=1,2,3,4,5 --robots 1000",
        "--synchronous --seeds 100 --measure residue",
      ],
      headline: { label: "Residue of a rumor with k = 2", levels: { k: "2" } },
      source: script(
        "rumor runs=500 robots=1000",
        "The script applies the rule for stopping round by round.",
      ),
    },
    {
      name: "forward",
      question: "Is forwarding once enough?",
      axes: { x: "fraction of messages lost", y: "fraction of robots missed" },
      answer: (at) =>
        `No: if each robot tells three others, ${roundedPercent(at({ loss: "0", fanout: "3" }))} never hear the word.`,
      explanation: `In [this protocol file](../examples/forward.mjs), each robot forwards a new word once, to a few random peers: its *fanout*.
        Only the copies that arrive count, so a higher fanout makes up for loss.`,
      options: [
        "--loss 0,0.1,0.2,0.3,0.4 --fanout 2,3,4",
        "--protocol docs/examples/forward.mjs --robots 1000",
        "--copies 10 --measure residue",
      ],
      headline: {
        label: "Residue of forwarding to three peers",
        levels: { loss: "0", fanout: "3" },
      },
      source: {
        kind: "formula",
        text: `With fanout f, loss p and residue s, a robot receives a Poisson number of copies with the mean f(1−p)(1−s).
          It is missed if it is among the 99% that start without the word and receives none, so s = 0.99 exp(−f(1−p)(1−s)).`,
        valueAt({ loss, fanout }) {
          let residue = 0;
          for (let step = 0; step < 1000; step++)
            residue = 0.99 * Math.exp(-Number(fanout) * (1 - Number(loss)) * (1 - residue));
          return residue;
        },
      },
    },
    {
      name: "real",
      question: "Do real robots match simulated ones?",
      axes: { x: "fraction of messages lost", y: "rounds until all know" },
      answer: (at) =>
        `Yes: at 30% loss, 1,000 real robots need ${formatValue(realRounds({ loss: "0.3", fanout: "1" }))} rounds, and simulated ones ${formatValue(at({ loss: "0.3", fanout: "1" }))}.`,
      explanation: `Both run the same protocol code, so they agree as long as the machine keeps up. Add \`--real --real-seeds 1\` to repeat the
        comparison on your machine, which takes a few minutes.`,
      options: [
        "--loss 0,0.3,0.6 --fanout 1,3 --robots 1000 --words 79",
        "--robots-per-process 500 --gossip-interval 500ms",
      ],
      headline: { label: "Rounds at 30% loss", levels: { loss: "0.3", fanout: "1" } },
      source: {
        kind: "real system",
        label: "real robots",
        text: "These are the [recorded means](benchmarks.md#real-and-simulated-rounds) of 1,000 robots that gossiped over Redis.",
        valueAt: realRounds,
      },
      tolerance: 0.2,
    },
  ],
  Aggregation: [
    {
      name: "push-sum",
      question: "How fast can robots compute an average?",
      axes: { x: "robots", y: "rounds until all agree" },
      answer: (at) =>
        `It takes 1,000 robots ${whole(at({ robots: "1000" }))} rounds to agree to six digits.`,
      explanation: `In *push-sum*, each robot holds a sum and a weight, and sends half of both to a random peer in every round. Their ratios agree to one part in a
        million within about 50 rounds, and the number of robots hardly matters.`,
      options: [
        "--protocol push-sum --robots 30,100,300,1000",
        "--synchronous --seeds 30 --measure rounds",
      ],
      headline: { label: "Rounds of push-sum among 1,000 robots", levels: { robots: "1000" } },
      source: script("push-sum-rounds runs=200", "The script averages the numbers from 1 to n."),
    },
    {
      name: "error",
      question: "Is the average still right under loss?",
      axes: { x: "fraction of messages lost", y: "relative error of the average" },
      answer: (at) =>
        `No: at 20% loss, 100 robots agree on a value that is off by ${roundedPercent(at({ loss: "0.2" }), 1)}.`,
      explanation: `A lost message takes part of the total with it, so the robots agree on a wrong value, and cannot tell. The
        [averaging tutorial](../lab/averaging_tutorial.md) repairs that.`,
      options: [
        "--protocol push-sum --loss 0.05,0.1,0.2,0.4",
        "--robots 100 --synchronous --seeds 200 --measure error",
      ],
      headline: { label: "Error of push-sum at 20% loss", levels: { loss: "0.2" } },
      source: script(
        "push-sum-error runs=2000 robots=100",
        "The script drops halves at random, and returns the final error relative to the true mean.",
      ),
    },
  ],
  "Peer sampling": [
    {
      name: "views",
      question: "Are all peers known equally often?",
      axes: { x: "peers that each robot knows", y: "deviation of the in-degree" },
      answer: (at) =>
        `Nearly: if each robot knows 20 others, it is known by 20, give or take ${at({ size: "20" }).toFixed(1)}.`,
      explanation: `In Cyclon, each robot knows a few peers, its *view*, and keeps swapping entries with them. The number of views that contain a robot is its
        *in-degree*. With random views, its standard deviation is about the square root of their size. Cyclon does better with these small
        views, but its advantage shrinks as they grow, and is gone with views of 30 among 100 robots.`,
      options: [
        "--protocol cyclon:size=10,15,20:rounds=100 --robots 300",
        "--gossip-interval 10s --seeds 5 --measure in_degree_sd",
      ],
      headline: { label: "Deviation of the in-degree with views of 20", levels: { size: "20" } },
      source: script(
        "cyclon-deviation runs=10 robots=300 rounds=100",
        `The script completes one exchange before it starts the next, which the long interval
        approximates.`,
      ),
    },
    {
      name: "forget",
      question: "How soon are dead peers forgotten?",
      axes: { x: "rounds since the crash", y: "dead entries in all views" },
      answer: (at) =>
        `After half of the robots crash, ${roundedPercent(1 - at({ protocol_rounds: "30" }) / at({ protocol_rounds: "1" }))} of the entries for them are gone within 30 rounds.`,
      explanation: `Half of the robots crash, so half of the 20 entries in each view are dead. A robot tries only its oldest entry in each round,
        so the cleanup takes almost twice as many rounds as a view has entries.`,
      options: [
        "--protocol cyclon:rounds=1,10,20,30,40 --robots 300",
        "--crash 0.5 --gossip-interval 10s --measure dead_links",
      ],
      headline: { label: "Dead entries after 20 rounds", levels: { protocol_rounds: "20" } },
      source: script(
        "cyclon-dead-links runs=50 robots=300 crash=0.5",
        "The script counts the dead entries in all survivors' views.",
      ),
    },
  ],
  "Failure detection": [
    {
      name: "probes",
      question: "Do indirect probes prevent false suspicions?",
      axes: { x: "helpers", y: "fraction of probes that fail" },
      answer: (at) =>
        `Mostly: at 10% loss, three helpers cut the failed probes from ${roundedPercent(at({ helpers: "0", loss: "0.1" }))} to ${roundedPercent(at({ helpers: "3", loss: "0.1" }), 1)}.`,
      explanation: `If a ping goes unanswered, the failure detector SWIM asks a few *helpers* to try before it suspects the peer. That prevents most false suspicions at low
        loss, but fewer at high loss, because a helper's attempt needs four messages.`,
      options: [
        "--protocol swim:helpers=0,1,3 --loss 0.1,0.2",
        "--robots 32 --measure missed_probes",
      ],
      headline: {
        label: "Failed probes with three helpers at 10% loss",
        levels: { helpers: "3", loss: "0.1" },
      },
      source: {
        kind: "formula",
        text: `At a loss rate p, the ping and the attempts of all k helpers fail with probability (1 − (1−p)²) (1 − (1−p)⁴)ᵏ.`,
        valueAt({ loss, helpers }) {
          const arrives = 1 - Number(loss);
          return (1 - arrives ** 2) * (1 - arrives ** 4) ** Number(helpers);
        },
      },
    },
    {
      name: "serf",
      question: "How fast does Serf detect a crash?",
      axes: { x: "suspicionMult", y: "seconds until all know of the crash" },
      answer: (at) =>
        `Among 32 nodes, all know of it after about ${whole(at({ suspicionMult: "4" }))} seconds.`,
      explanation: `Serf is a membership tool that uses SWIM. About two seconds pass before a probe
        fails, and most of the remaining time is a configured timeout of \`suspicionMult\` × log₁₀ 32 seconds, in which the suspect can refute the suspicion.`,
      options: [
        "--protocol swim:suspicionMult=2,3,4:rounds=3000 --robots 32",
        "--crash 0.03125 --crash-at 1s..2s --gossip-interval 50ms --seeds 300",
        "--measure verdict_s",
      ],
      headline: { label: "Seconds until Serf detects a crash", levels: { suspicionMult: "4" } },
      source: {
        kind: "real system",
        label: "Serf",
        text: `This is the mean of ${SERF.kills.length} [recorded crashes](predictions.md#serf), with a margin of error of ${SERF_VERDICT_S.margin!.toFixed(2)} s.`,
        valueAt: ({ suspicionMult }) => (suspicionMult === "4" ? SERF_VERDICT_S.mean : undefined),
      },
      tolerance: 0.07,
    },
    {
      name: "serf-loss",
      question: "Where does the Serf prediction fail?",
      axes: { x: "fraction of UDP packets lost", y: "false suspicions per minute" },
      answer: (at) =>
        `At 20% loss, the model has ${whole(at({ loss: "0.2" }))} false suspicions per minute, and Serf has ${whole(SERF_FALSE_SUSPICIONS)}.`,
      explanation: `If UDP packets are lost, the model predicts many false suspicions, but Serf has almost none, because it repeats the ping over TCP.`,
      options: [
        "--protocol swim:rounds=1200 --loss 0,0.1,0.2",
        "--robots 32 --gossip-interval 50ms --seeds 20",
        "--measure false_suspicions",
      ],
      headline: { label: "Serf's false suspicions per minute", levels: { loss: "0.2" } },
      source: {
        kind: "real system",
        label: "Serf",
        text: `[These ${SERF.agents} agents](predictions.md#where-the-serf-prediction-fails) lost only UDP packets.`,
        valueAt: ({ loss }) => (Number(loss) === SERF.loss ? SERF_FALSE_SUSPICIONS : undefined),
      },
      isFailure: true,
    },
    {
      name: "redis-cluster",
      question: "What does Redis Cluster's gossip cost?",
      axes: { x: "masters", y: "kB/s that each master sends" },
      answer: (at) =>
        `Each of 50 masters sends ${whole(at({ robots: "50", timeoutMs: "15000" }))} kB/s, or ${whole(at({ robots: "50", timeoutMs: "5000" }))} kB/s with a node timeout of 5 s instead of 15 s.`,
      explanation: `A node pings each peer of which it has no news for half of \`cluster-node-timeout\`. A shorter timeout detects a crash sooner, but
        needs more pings, and each ping grows with the cluster.
        [A guide](../lab/redis_cluster.md) adds the time to detect a crash, and goes up to 500 nodes.`,
      options: [
        "--robots 6,20,50,100 --latency 0.1ms",
        "--protocol docs/examples/redis_cluster.ts:timeoutMs=5000,15000",
        "--seeds 5 --measure kb_per_s",
      ],
      headline: {
        label: "Traffic in kB/s among 50 masters at 15 s",
        levels: { robots: "50", timeoutMs: "15000" },
      },
      source: {
        kind: "real system",
        label: REDIS.server,
        text: "[Real clusters](predictions.md#redis-cluster) of 6, 20 and 50 masters were measured at both timeouts.",
        valueAt({ robots, timeoutMs }) {
          const cluster = REDIS.clusters.find(
            (each) => each.masters === Number(robots) && each.timeoutMs === Number(timeoutMs),
          );
          return cluster && cluster.bytesPerS / 1000;
        },
      },
      tolerance: 0.12,
    },
  ],
  "Leader election": [
    {
      name: "raft",
      question: "How long is Raft without a leader?",
      axes: { x: "downtime (ms)", y: "elections that are over" },
      answer: (at) =>
        `For ${whole(at({ max: "300" }))} ms with timeouts of 150 to 300 ms, but for ${(at({ max: "155" }) / 1000).toFixed(1)} s with 150 to 155 ms.`,
      explanation: `The leader of five servers crashes, and each follower becomes a candidate after a random timeout from 150 ms to \`max\`.
        If those timeouts are nearly equal, the candidates split the vote again and again. A little randomness ends that, and
        more shortens the tail but delays the typical election. As in Figure 16 of the Raft paper, the servers' logs differ, so only some can win.`,
      options: [
        "--protocol raft:max=155,175,300 --robots 5 --latency 7.5ms",
        "--seeds 3000 --measure downtime_ms",
      ],
      headline: { label: "Mean downtime with timeouts of 150 to 155 ms", levels: { max: "155" } },
      source: script(
        "raft-downtime runs=100000 latency=7.5",
        "The script starts with the leader's last heartbeat, and keeps its own list of messages.",
      ),
      isCumulative: true,
    },
  ],
  Broadcast: [
    {
      name: "tree",
      question: "How much does a tree save over flooding?",
      axes: { x: "neighbors", y: "duplicates per delivery" },
      answer: (at) =>
        `With eight neighbors, a robot gets ${at({ protocol: "plumtree", degree: "8" }).toFixed(1)} duplicates of a word instead of ${at({ protocol: "flood", degree: "8" }).toFixed(1)}.`,
      explanation: `Flooding sends every word over every link, so its duplicates grow with the number of neighbors. [Plumtree](../lab/protocols.md#plumtree-and-gossipsub) floods only the first
        word, and sends the others along the tree that it took.
        It still announces each word on the other links, so it saves no messages, and saves many bytes only on long words.`,
      options: [
        "--protocol flood,plumtree --robots 100 --sources 1",
        "--topology random-regular:degree=4,8,16 --words 20 --publish-every 200ms",
        "--measure duplicates_per_delivery",
      ],
      headline: {
        label: "Plumtree's duplicates with eight neighbors",
        levels: { protocol: "plumtree", degree: "8" },
      },
      source: {
        kind: "formula",
        text: `Each of n robots sends a flooded word to its d neighbors, except the one that it came from. Of these nd − (n−1)
          copies, n−1 are new, which leaves nd/(n−1) − 2 duplicates per delivery. Plumtree pays that for one word in 20.`,
        valueAt: ({ protocol, degree }) =>
          ((100 * Number(degree)) / 99 - 2) / (protocol === "flood" ? 1 : 20),
      },
    },
    {
      name: "gossipsub",
      question: "How many duplicates does gossipsub send?",
      axes: { x: "size of the mesh", y: "duplicates per delivery" },
      answer: (at) =>
        `With the defaults, each of 40 nodes gets about ${whole(at({ protocol: "gossipsub:D=6" }))} extra copies of a message.`,
      explanation: `In gossipsub, the broadcast protocol of libp2p, a node forwards each message to its *mesh*, which has between \`Dlo\` and \`Dhi\` peers and aims for \`D\`. The default of 6 yields
        more than six duplicates per delivery, because a node also accepts the peers that choose it.`,
      options: [
        "--robots 40 --topology random-regular:degree=16",
        "--protocol gossipsub:D=3:Dlo=2:Dhi=4,gossipsub:D=6,gossipsub:D=8:Dlo=6:Dhi=12",
        "--latency 50ms..100ms --words 40 --publish-every 230ms --warm-up 6s",
        "--seeds 20 --measure duplicates_per_delivery",
      ],
      headline: { label: "Duplicates of gossipsub", levels: { protocol: "gossipsub:D=6" } },
      source: {
        kind: "real system",
        label: "js-libp2p",
        text: "The 40 [real nodes](predictions.md#gossipsub) were slowed down, so that CPU time does not count.",
        valueAt: ({ protocol }) =>
          libp2pMedian("gossipsub.json", protocol!.split(":")[1]!, "duplicates"),
      },
      tolerance: 0.12,
    },
    {
      name: "silent",
      question: "Does gossipsub survive silent peers?",
      axes: { x: "fraction of peers that are silent", y: "fraction delivered to honest peers" },
      answer: (at) =>
        `Yes, up to a point: the honest peers get ${roundedPercent(at({ silent: "0.6" }))} of the messages if 60% forward nothing, and ${roundedPercent(at({ silent: "0.9" }))} if 90% do so.`,
      explanation: `In [this wrapper](../examples/silent_peers.mjs) of gossipsub, some of 100 peers publish their own messages but forward no others.
        Honest peers also announce recent messages outside their mesh, so a message reaches almost everyone to whom an honest path leads. With 16 neighbors
        each, such paths run out only when most peers are silent. The model omits the peer scores that would replace them.`,
      options: [
        "--robots 100 --topology random-regular:degree=16",
        "--protocol docs/examples/silent_peers.mjs:silent=0,0.3,0.6,0.7,0.8,0.9",
        "--words 20 --publish-every 200ms --cool-down 20s --seeds 30",
        "--measure honest_delivered",
      ],
      headline: { label: "Deliveries with 80% silent peers", levels: { silent: "0.8" } },
      source: script(
        "honest-reach runs=2000 robots=100",
        "The script knows nothing of gossipsub, and only counts the honest peers that can be reached through honest peers in a random graph.",
      ),
    },
    {
      name: "gossipsub-cpu",
      question: "Where does the gossipsub prediction fail?",
      axes: { x: "latency of a link", y: "median time to deliver (ms)" },
      answer: (at) =>
        `On 1 ms links, it predicts ${whole(at({ latency: "1ms" }))} ms, but real nodes need ${whole(libp2pMedian("gossipsub-cpu.json", "1 ms", "p50Ms"))} ms.`,
      explanation: `The simulator counts only the time on the network, while real nodes also need CPU time for every copy of a message. On
        fast links, that dominates, and the predicted latency is far too low.`,
      options: [
        "--protocol gossipsub --latency 1ms,50ms --robots 40",
        "--topology random-regular:degree=16 --words 20 --chunk-bytes 100",
        "--publish-every 230ms --warm-up 6s --seeds 20",
        "--measure p50_latency_ms",
      ],
      headline: { label: "Milliseconds to deliver on 1 ms links", levels: { latency: "1ms" } },
      source: {
        kind: "real system",
        label: "js-libp2p",
        text: "The 40 [real nodes](predictions.md#where-the-gossipsub-prediction-fails) ran at full speed in one process, so the gap depends on the machine.",
        valueAt: ({ latency }) =>
          libp2pMedian("gossipsub-cpu.json", latency!.replace("ms", " ms"), "p50Ms"),
      },
      isFailure: true,
    },
  ],
};

/** Returns a model of docs/examples/models.mjs, which gets the levels as further arguments. */
function script(model: string, text: string): Source {
  const argsAt = (levels: Levels): string[] => [
    "docs/examples/models.mjs",
    ...model.split(" "),
    ...Object.entries(levels).map((entry) => entry.join("=").replace("protocol_", "")),
  ];
  return {
    kind: "independent script",
    text,
    valueAt: (levels) => Number(execFileSync(process.execPath, argsAt(levels), { cwd: ROOT })),
    commandAt: (levels) => `node ${argsAt(levels).join(" ")}`,
  };
}

function realRounds({ loss, fanout }: Levels): number {
  const { rows } = BENCHMARKS["agreement:groups"]!;
  const row = rows.find(({ label }) => label.endsWith(`loss ${loss}, fanout ${fanout}`))!;
  return Number.parseFloat(row.ours);
}

function whole(value: number): string {
  return value.toFixed(0);
}

function roundedPercent(fraction: number, decimals = 0): string {
  return `${(100 * fraction).toFixed(decimals)}%`;
}

function libp2pMedian(file: string, label: string, key: "duplicates" | "p50Ms"): number {
  const recorded = JSON.parse(readResult(file)) as {
    label: string;
    trials: Record<typeof key, number>[];
  }[];
  return median(recorded.find((each) => each.label === label)!.trials.map((trial) => trial[key]));
}

function readResult(file: string): string {
  return readFileSync(join(ROOT, "docs/results", file), "utf8");
}
