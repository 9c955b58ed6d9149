/**
 * The entries of docs/results/gallery.md: their text, their commands and their independent values.
 *
 * @module
 */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { estimateMean } from "../../lab/experiment/estimates.ts";
import { ROOT } from "../entries.ts";
import { mean, median } from "../statistics.ts";

/** The value of each option that an experiment varies. */
type Levels = Readonly<Record<string, string>>;

interface Source {
  readonly kind: "formula" | "independent script" | "real system";
  /** The name in the table and the legend. @default kind */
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
  /** The label of the chart's vertical axis, if the measurement's name needs explaining. */
  readonly quantity?: string;
  readonly protocol: string;
  readonly answer: string;
  /** The lines of the command. The entry compares the measurement that it shows first. */
  readonly options: readonly string[];
  /** The combination that the index shows. */
  readonly headline: { readonly label: string; readonly levels: Levels };
  readonly source: Source;
  /** The allowed difference, as a fraction. A real system has about that of its benchmark. */
  readonly tolerance?: number;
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

export const GALLERY: Readonly<Record<string, readonly GalleryEntry[]>> = {
  Spreading: [
    {
      name: "rounds",
      question: "How fast does gossip spread?",
      protocol: "anti-entropy",
      answer: `Ten times as many robots need only a constant number of extra rounds. Sending the word to a random peer (*push*) takes
        about twice as long as also asking for it (*push-pull*), because the last robots must wait to be contacted.`,
      options: [
        "--robots 100,1000,10000 --exchange push,pull,push-pull",
        "--synchronous --seeds 30",
      ],
      headline: {
        label: "push-pull rounds, 10,000 robots",
        levels: { robots: "10000", exchange: "push-pull" },
      },
      source: script(
        "spread runs=300",
        `In each round, every robot contacts one random peer. The command's own \`theory\` column is a
        second check, from a [recurrence](../../lab/experiment/theory.ts) for the expected number of informed robots.`,
      ),
    },
    {
      name: "loss",
      question: "How much does loss slow it down?",
      protocol: "anti-entropy",
      answer: `Anti-entropy never stops trying, so loss costs time, but every robot gets the word. Push suffers most, because it needs three
        messages to arrive (summary, request, update), and pull only two. Textbook push sends the word in one message, so loss slows it less.`,
      options: [
        "--loss 0,0.25,0.5 --exchange push,pull,push-pull",
        "--robots 1000 --synchronous --seeds 30",
      ],
      headline: { label: "rounds at 50% loss", levels: { loss: "0.5", exchange: "push-pull" } },
      source: script(
        "spread runs=300 robots=1000",
        "At a loss rate p, a pull succeeds with probability (1−p)², and a push with (1−p)³.",
      ),
    },
    {
      name: "topology",
      question: "Does the topology matter?",
      protocol: "anti-entropy",
      answer: `A word moves at most one hop per round, so long paths dominate. Four times as many robots need four times the rounds on a
        ring, twice the rounds on a grid, and fewer than two extra rounds if any robot can contact any other.`,
      options: ["--robots 64,256,1024 --topology ring,grid,complete", "--synchronous --seeds 20"],
      headline: {
        label: "rounds on a ring of 1,024",
        levels: { robots: "1024", topology: "ring" },
      },
      source: script("spread runs=100", "It runs push-pull from a random robot."),
    },
    {
      name: "rumor",
      question: "How many robots does a rumor miss?",
      protocol: "rumor",
      answer: `A robot stops pushing a rumor after k peers in a row already knew it, so gossip ends by itself and misses a fraction of the
        robots: the *residue*. Increasing k by one divides the residue by about three or more, but even with k = 5, most runs miss a robot.
        The command therefore warns that they died out.`,
      options: [
        "--protocol rumor:k=1,2,3,4,5 --robots 1000",
        "--synchronous --seeds 100 --measure residue",
      ],
      headline: { label: "fraction missed with k = 2", levels: { k: "2" } },
      source: script(
        "rumor runs=500 robots=1000",
        `It applies that rule round by round. The command's own \`theory\` column is a second
        check: if n robots send m random pushes each, all of them miss a given robot with probability (1 − 1/n)ⁿᵐ ≈ exp(−m).`,
      ),
    },
    {
      name: "forward",
      question: "Is forwarding once enough?",
      protocol: "[your own file](../examples/forward.mjs)",
      answer: `No: if each robot forwards a new word once, to a few random peers, some robots never hear it. Only the copies that arrive
        count, so a higher fanout makes up for loss.`,
      options: [
        "--loss 0,0.1,0.2,0.3,0.4 --fanout 2,3,4",
        "--protocol docs/examples/forward.mjs --robots 1000",
        "--copies 10 --measure residue",
      ],
      headline: { label: "fraction missed with fanout 3", levels: { loss: "0", fanout: "3" } },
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
      protocol: "anti-entropy",
      answer: `Yes, as long as the machine keeps up, because both run the same protocol code. Add \`--real --real-seeds 1\` to repeat the
        comparison on your machine, which takes a few minutes.`,
      options: [
        "--loss 0,0.3,0.6 --fanout 1,3 --robots 1000 --words 79",
        "--robots-per-process 500 --gossip-interval 500ms",
      ],
      headline: { label: "rounds at 30% loss", levels: { loss: "0.3", fanout: "1" } },
      source: {
        kind: "real system",
        label: "real robots",
        text: `The [recorded means](benchmarks.md#real-and-simulated-rounds) of 1,000 robots in two processes, which gossiped
          over Redis. This checks the simulated clock and network.`,
        valueAt({ loss, fanout }) {
          const cell = `| 1,000 grouped robots, loss ${loss}, fanout ${fanout} |`;
          return Number.parseFloat(readResult("benchmarks.md").split(cell)[1]!);
        },
      },
      tolerance: 0.2,
    },
  ],
  Aggregation: [
    {
      name: "push-sum",
      question: "How fast can robots compute an average?",
      protocol: "push-sum",
      answer: `Each robot holds a sum and a weight, and sends half of both to a random peer in every round. Their ratios agree to one part in a
        million within about 50 rounds, and the number of robots hardly matters.`,
      options: [
        "--protocol push-sum --robots 30,100,300,1000",
        "--synchronous --seeds 30 --measure rounds",
      ],
      headline: { label: "rounds for 1,000 robots", levels: { robots: "1000" } },
      source: script(
        "push-sum-rounds runs=200",
        "It averages the numbers from 1 to n by the same rule.",
      ),
    },
    {
      name: "error",
      quantity: "Relative error of the average",
      question: "Is the average still right under loss?",
      protocol: "push-sum",
      answer: `No: a lost message takes part of the total with it, so the robots agree on a wrong value, and cannot tell. The
        [averaging tutorial](../lab/averaging_tutorial.md) repairs that.`,
      options: [
        "--protocol push-sum --loss 0.05,0.1,0.2,0.4",
        "--robots 100 --synchronous --seeds 200 --measure error",
      ],
      headline: { label: "relative error at 20% loss", levels: { loss: "0.2" } },
      source: script(
        "push-sum-error runs=2000 robots=100",
        "It drops halves at random, and returns the final error relative to the true mean.",
      ),
    },
  ],
  "Peer sampling": [
    {
      name: "views",
      quantity: "Standard deviation of the in-degree",
      question: "Are all peers known equally often?",
      protocol: "cyclon",
      answer: `Each robot knows a few peers, its *view*, and keeps swapping entries with them. The number of views that contain a robot is its
        *in-degree*. With random views, its standard deviation is about the square root of their size. Cyclon does better with these small
        views, but its advantage shrinks as they grow, and is gone with views of 30 among 100 robots.`,
      options: [
        "--protocol cyclon:size=10,15,20:rounds=100 --robots 300",
        "--gossip-interval 10s --seeds 5 --measure in_degree_sd",
      ],
      headline: { label: "standard deviation of the in-degree", levels: { size: "20" } },
      source: script(
        "cyclon-deviation runs=10 robots=300 rounds=100",
        `It completes one exchange before it starts the next, which the long interval
        approximates. At the default of 100 ms, exchanges overlap, and our deviation is higher than the script's.`,
      ),
    },
    {
      name: "forget",
      quantity: "Dead entries in all views",
      question: "How soon are dead peers forgotten?",
      protocol: "cyclon",
      answer: `Half of the robots crash, so half of the 20 entries in each view are dead. A robot tries only its oldest entry in each round,
        so the cleanup takes almost twice as many rounds as a view has entries.`,
      options: [
        "--protocol cyclon:rounds=1,10,20,30,40 --robots 300",
        "--crash 0.5 --gossip-interval 10s --measure dead_links",
      ],
      headline: { label: "dead entries after 20 rounds", levels: { protocol_rounds: "20" } },
      source: script(
        "cyclon-dead-links runs=50 robots=300 crash=0.5",
        "It counts the dead entries in all survivors' views.",
      ),
    },
  ],
  "Failure detection": [
    {
      name: "probes",
      quantity: "Fraction of probes missed",
      question: "Do indirect probes prevent false suspicions?",
      protocol: "swim",
      answer: `If a ping goes unanswered, SWIM asks a few *helpers* to try before it suspects the peer. That prevents most false suspicions at low
        loss, but fewer at high loss, because a helper's attempt needs four messages. No robot crashes here, and the command warns that it has no detection times.`,
      options: [
        "--protocol swim:helpers=0,1,3 --loss 0.1,0.2",
        "--robots 32 --measure missed_probes",
      ],
      headline: {
        label: "probes missed: 10% loss, 3 helpers",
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
      quantity: "Seconds until all declare the crash",
      question: "How fast does Serf detect a crash?",
      protocol: "swim",
      answer: `One of 32 robots crashes, and we measure the seconds until all others have declared it dead. About two seconds pass before a probe
        fails, and most of the rest is a configured timeout of \`suspicionMult\` × log₁₀ 32 seconds, in which the suspect can refute the suspicion.`,
      options: [
        "--protocol swim:suspicionMult=2,3,4:rounds=3000 --robots 32",
        "--crash 0.03125 --crash-at 1s..2s --gossip-interval 50ms --seeds 300",
        "--measure verdict_s",
      ],
      headline: { label: "seconds for 32 nodes", levels: { suspicionMult: "4" } },
      source: {
        kind: "real system",
        label: "Serf",
        text: `The mean of ${SERF.kills.length} recorded kills among ${SERF.agents} Serf agents, which use the default of 4.
          Its own margin of error is ${SERF_VERDICT_S.margin!.toFixed(2)} s. [Predicting Serf](serf.md) has the details.`,
        valueAt: ({ suspicionMult }) => (suspicionMult === "4" ? SERF_VERDICT_S.mean : undefined),
      },
      tolerance: 0.07,
    },
    {
      name: "serf-loss",
      quantity: "False suspicions per minute",
      question: "Where does the Serf prediction fail?",
      protocol: "swim",
      answer: `If UDP packets are lost, the model predicts many false suspicions, but Serf has almost none, because it repeats the ping over TCP. With TCP
        blocked too, Serf has ${Math.round(mean(SERF.falseSuspicionsPerMinute.tcpBlocked))} per minute at 20% loss, so the model describes a network on which that fallback does not work.`,
      options: [
        "--protocol swim:rounds=1200 --loss 0,0.1,0.2",
        "--robots 32 --gossip-interval 50ms --seeds 20",
        "--measure false_suspicions",
      ],
      headline: { label: "false suspicions per minute, 20% loss", levels: { loss: "0.2" } },
      source: {
        kind: "real system",
        label: "Serf",
        text: `The [recorded](serf.md#where-the-prediction-fails) false suspicions per minute of ${SERF.agents} Serf agents that lose only UDP packets. Our 1,200 rounds
          also last one minute. No robot crashes, so the command warns that it has no detection times.`,
        valueAt: ({ loss }) =>
          Number(loss) === SERF.loss ? mean(SERF.falseSuspicionsPerMinute.tcpOpen) : undefined,
      },
      isFailure: true,
    },
  ],
  Broadcast: [
    {
      name: "tree",
      question: "How much does a tree save over flooding?",
      protocol: "flood, plumtree",
      answer: `Flooding sends every word over every link, so its duplicates grow with the number of neighbors. Plumtree floods only the first
        word, and sends the others along the tree that it took, which has no duplicates while there is one publisher and nothing fails.
        That tree consists of the fastest paths, so Plumtree has the same latency as flooding.
        It still announces each word on the other links, so it saves no messages, and saves many bytes only on long words: add \`--chunk-bytes 1000\`.`,
      options: [
        "--protocol flood,plumtree --robots 100 --sources 1",
        "--topology random-regular:degree=4,8,16 --words 20 --publish-every 200ms",
        "--measure duplicates_per_delivery",
      ],
      headline: {
        label: "Plumtree's duplicates, 8 neighbors",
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
      protocol: "gossipsub",
      answer: `A node forwards each message to its *mesh*, which has between \`Dlo\` and \`Dhi\` peers and aims for \`D\`. The default of 6 yields
        more than six duplicates per delivery, because a node also accepts the peers that choose it.`,
      options: [
        "--robots 40 --topology random-regular:degree=16",
        "--protocol gossipsub:D=3:Dlo=2:Dhi=4,gossipsub:D=6,gossipsub:D=8:Dlo=6:Dhi=12",
        "--latency 50ms..100ms --words 40 --publish-every 230ms --warm-up 6s",
        "--seeds 20 --measure duplicates_per_delivery",
      ],
      headline: { label: "duplicates per delivery", levels: { protocol: "gossipsub:D=6" } },
      source: {
        kind: "real system",
        label: "js-libp2p",
        text: `The medians of recorded trials with 40 nodes of js-libp2p, slowed down so that CPU time does not count. The
          command draws its own graphs and latencies. [Predicting gossipsub](gossipsub.md) uses those of the real nodes, and also compares delivery times.`,
        valueAt: ({ protocol }) =>
          libp2pMedian("gossipsub.json", protocol!.split(":")[1]!, "duplicates"),
      },
      tolerance: 0.12,
    },
    {
      name: "gossipsub-cpu",
      question: "Where does the gossipsub prediction fail?",
      protocol: "gossipsub",
      answer: `The simulator counts only the time on the network, while real nodes also need CPU time for every copy of a message. On
        fast links, that dominates, and the predicted latency is far too low.`,
      options: [
        "--protocol gossipsub --latency 1ms,50ms --robots 40",
        "--topology random-regular:degree=16 --words 20 --chunk-bytes 100",
        "--publish-every 230ms --warm-up 6s --seeds 20",
        "--measure p50_latency_ms",
      ],
      headline: { label: "median latency (ms) on 1 ms links", levels: { latency: "1ms" } },
      source: {
        kind: "real system",
        label: "js-libp2p",
        text: `The medians of [recorded trials](gossipsub.md#where-the-prediction-fails) at full speed. All 40 nodes share one process and wait for each
          other, so the size of the gap depends on the machine.`,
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
