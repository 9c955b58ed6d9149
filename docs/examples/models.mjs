/**
 * The independent models of docs/results/gallery.md. They share no code with hearsay, and only
 * Raft's has messages and timers. Each returns the result of one run, and the script prints the mean:
 *
 *     node docs/examples/models.mjs spread robots=1000 exchange=push runs=100
 *
 * @module
 */
import { createCipheriv } from "node:crypto";

/** Counts the rounds until all robots know a word, if each contacts one neighbor per round. */
function spread({ robots, exchange = "push-pull", loss = 0, topology = "complete" }) {
  // A pull takes a summary and an update. A push also takes a request between the two.
  const pull = exchange === "push" ? 0 : (1 - loss) ** 2;
  const push = exchange === "pull" ? 0 : (1 - loss) ** 3;
  const knows = new Uint8Array(robots);
  knows[below(robots)] = 1;
  let rounds = 0;
  for (; knows.includes(0); rounds++) {
    const knew = knows.slice();
    for (let robot = 0; robot < robots; robot++) {
      const peer = NEIGHBOR[topology](robot, robots);
      if (knew[robot] && random() < push) knows[peer] = 1;
      if (knew[peer] && random() < pull) knows[robot] = 1;
    }
  }
  return rounds;
}

/** Returns the fraction that a rumor misses, if robots stop after k useless pushes in a row. */
function rumor({ robots, k = 2 }) {
  const pushesLeft = new Map([[0, k]]);
  while ([...pushesLeft.values()].some((left) => left > 0)) {
    const before = new Map(pushesLeft);
    for (const [robot, left] of before) {
      if (left === 0) continue;
      const peer = NEIGHBOR.complete(robot, robots);
      if (before.has(peer)) pushesLeft.set(robot, left - 1);
      else pushesLeft.set(robot, k).set(peer, k);
    }
  }
  return 1 - pushesLeft.size / robots;
}

/** Averages the numbers 1 to n, until the estimates differ by a millionth of the true mean. */
function pushSum({ robots, loss = 0 }) {
  const truth = (robots + 1) / 2;
  let pairs = Array.from({ length: robots }, (_, robot) => [robot + 1, 1]);
  for (let rounds = 1; ; rounds++) {
    const halves = pairs.map(([sum, weight]) => [sum / 2, weight / 2]);
    pairs = halves.slice();
    for (const [robot, [sum, weight]] of halves.entries()) {
      const peer = NEIGHBOR.complete(robot, robots);
      if (random() >= loss) pairs[peer] = [pairs[peer][0] + sum, pairs[peer][1] + weight];
    }
    const errors = pairs.map(([sum, weight]) => sum / weight / truth - 1);
    if (Math.max(...errors) - Math.min(...errors) < 1e-6)
      return { rounds, error: Math.max(...errors.map(Math.abs)) };
  }
}

/** Runs Cyclon from random views, one whole exchange at a time. Crashed robots never start. */
function cyclon({ robots, rounds = 50, size = 20, swap = 8, crash = 0 }) {
  const views = Array.from({ length: robots * (1 - crash) }, (_, robot) => {
    const peers = new Set();
    while (peers.size < size) peers.add(NEIGHBOR.complete(robot, robots));
    return [...peers].map((peer) => ({ peer, age: 0 }));
  });
  function accept(robot, received, sent) {
    const view = views[robot];
    const places = sent.map((entry) => view.indexOf(entry));
    for (const { peer, age } of received) {
      if (peer === robot || view.some((entry) => entry.peer === peer)) continue;
      const place = view.length < size ? view.length : places.pop();
      if (place !== undefined) view[place] = { peer, age };
    }
  }
  for (let round = 0; round < rounds; round++) {
    for (const [robot, view] of views.entries()) {
      for (const entry of view) entry.age += 1;
      const peer = view.sort((a, b) => b.age - a.age).shift()?.peer;
      if (views[peer] === undefined) continue;
      const offer = sample(view, swap - 1);
      const reply = sample(views[peer], swap);
      accept(peer, [{ peer: robot, age: 0 }, ...offer], reply);
      accept(robot, reply, offer);
    }
  }
  const links = views.flat();
  const degrees = views.map((_, robot) => links.filter(({ peer }) => peer === robot).length);
  return {
    deadLinks: links.filter(({ peer }) => peer >= views.length).length,
    deviation: Math.sqrt(mean(degrees.map((degree) => degree ** 2)) - mean(degrees) ** 2),
  };
}

/** Returns the fraction of the honest robots that a random publisher reaches through honest ones. */
function honestReach({ robots, silent = 0, degree = 16 }) {
  const neighbors = randomRegularGraph(robots, degree);
  const isHonest = (robot) => robot + 1 > silent * robots;
  const publisher = below(robots);
  const reached = new Set([publisher]);
  for (const robot of reached) {
    for (const peer of neighbors[robot]) if (isHonest(peer)) reached.add(peer);
  }
  const audience = neighbors.filter((_, robot) => isHonest(robot) && robot !== publisher);
  return (reached.size - 1) / audience.length;
}

/** Links each robot to the nearest ones on a ring, and then swaps the ends of random pairs of links. */
function randomRegularGraph(robots, degree) {
  const neighbors = Array.from({ length: robots }, () => new Set());
  const links = [];
  function link(index, a, b) {
    links[index] = random() < 0.5 ? [a, b] : [b, a];
    neighbors[a].add(b);
    neighbors[b].add(a);
  }
  for (let a = 0; a < robots; a++) {
    for (let step = 1; step <= degree / 2; step++) link(links.length, a, (a + step) % robots);
  }
  for (let swap = 0; swap < 5 * links.length; swap++) {
    const first = below(links.length);
    const second = below(links.length);
    const [a, b] = links[first];
    const [c, d] = links[second];
    if (a === d || b === c || neighbors[a].has(d) || neighbors[c].has(b)) continue;
    for (const [from, to] of [links[first], links[second]]) {
      neighbors[from].delete(to);
      neighbors[to].delete(from);
    }
    link(first, a, d);
    link(second, c, b);
  }
  return neighbors;
}

/** Picks a random neighbor of one of n robots, for each topology. */
const NEIGHBOR = {
  complete: (robot, n) => (robot + 1 + below(n - 1)) % n,
  ring: (robot, n) => (robot + (random() < 0.5 ? 1 : n - 1)) % n,
  grid(robot, n) {
    const side = Math.sqrt(n);
    const peers = [robot - side, robot + side].filter((peer) => peer >= 0 && peer < n);
    if (robot % side > 0) peers.push(robot - 1);
    if (robot % side < side - 1) peers.push(robot + 1);
    return peers[below(peers.length)];
  },
};

/** Returns how long four of five Raft servers, whose logs all differ, are leaderless after the fifth crashes. */
function raftDowntime({ min = 150, max, latency }) {
  const timeout = () => min + random() * (max - min);
  // The leader's last heartbeat leaves at time 0.
  const servers = [1, 2, 3, 4].map((log) => ({ log, term: 1, due: latency + timeout() }));
  const crashedAt = (random() * min) / 2;
  // All messages take equally long, so they arrive in the order in which they were sent.
  const messages = [];
  for (;;) {
    const next = servers.reduce((a, b) => (b.due < a.due ? b : a));
    if (!(messages[0]?.at <= next.due)) {
      const at = next.due + latency;
      Object.assign(next, { term: next.term + 1, hasVoted: true, votes: 1 });
      next.due += timeout();
      for (const voter of servers)
        if (voter !== next) messages.push({ at, candidate: next, voter, term: next.term });
      continue;
    }
    const { at, candidate, voter, term } = messages.shift();
    if (voter === undefined) {
      if (candidate.term === term && ++candidate.votes === 3) return at - crashedAt;
      continue;
    }
    if (term > voter.term) Object.assign(voter, { term, hasVoted: false });
    if (term < voter.term || voter.hasVoted || voter.log > candidate.log) continue;
    Object.assign(voter, { hasVoted: true, due: at + timeout() });
    messages.push({ at: at + latency, candidate, term });
  }
}

// Math.random() takes no seed, so the script reads the key stream of AES with a fixed key.
const cipher = createCipheriv("aes-128-ctr", Buffer.alloc(16), Buffer.alloc(16));
let numbers = new Uint32Array(0);
let unread = 0;
function random() {
  if (unread === 0) {
    numbers = new Uint32Array(cipher.update(Buffer.alloc(65536)).buffer);
    unread = numbers.length;
  }
  return numbers[--unread] / 2 ** 32;
}

const below = (n) => Math.floor(random() * n);
const mean = (values) => values.reduce((a, b) => a + b) / values.length;

function sample(items, count) {
  const rest = [...items];
  return items.slice(0, count).flatMap(() => rest.splice(below(rest.length), 1));
}

const MODELS = {
  spread,
  rumor,
  "push-sum-rounds": (options) => pushSum(options).rounds,
  "push-sum-error": (options) => pushSum(options).error,
  "cyclon-deviation": (options) => cyclon(options).deviation,
  "cyclon-dead-links": (options) => cyclon(options).deadLinks,
  "honest-reach": honestReach,
  "raft-downtime": raftDowntime,
};

const [model, ...args] = process.argv.slice(2);
const options = { robots: 1000, runs: 100 };
for (const [name, text] of args.map((arg) => arg.split("=")))
  options[name] = Number.isNaN(Number(text)) ? text : Number(text);
const NAMES =
  "runs robots exchange loss topology k rounds size swap crash silent degree max latency".split(
    " ",
  );
if (model in MODELS && Object.keys(options).every((name) => NAMES.includes(name))) {
  console.log(mean(Array.from({ length: options.runs }, () => MODELS[model](options))));
} else {
  console.error(`usage: node models.mjs ${Object.keys(MODELS).join("|")} [name=value ...]`);
  console.error(`names: ${NAMES.join(", ")}`);
  process.exitCode = 2;
}
