/** Fails if a fault restarts the server. */
export default async function (sim) {
  let starts = 0;
  await sim.host("server", "./server.mjs", { onOutput: () => starts++ });
  await sim.injectFaults({ durationMs: 2000, kinds: ["crash", "pause"] });
  if (starts > 1) throw new Error(`the server started ${starts} times`);
}
