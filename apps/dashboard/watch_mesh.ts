/**
 * Serves the dashboard and the metrics of a mesh, which it watches as a passive observer.
 *
 * @module
 */
import { MeshObserver, type MeshObserverOptions, type SeedError } from "../../mesh/mod.ts";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import type { ListenOptions, PageServer } from "../../ui/web/http_server.ts";
import { LiveFeed } from "../../ui/web/live_feed.ts";
import { serveLive } from "../../ui/web/live_server.ts";
import { MeshDashboard } from "./mesh_dashboard.ts";
import { formatViewMetrics, MeshMonitor } from "./mesh_monitor.ts";
import { meshPage } from "./mesh_page.ts";
import { MeshReplay } from "./mesh_replay.ts";

/** Nodes send their samples at the same interval. */
const REFRESH_MS = 1000;

export interface WatchMeshOptions extends ListenOptions {
  readonly connection: Omit<MeshObserverOptions, "event" | "sample" | "memberList">;
  /** Rewrites a connection error for the page, for example to name flags instead of options. */
  readonly formatError?: (error: SeedError) => string;
  /** Recognizes the nodes that only visit the mesh, which the page does not list as stopped. */
  readonly isTemporary?: (id: string) => boolean;
}

/**
 * Starts the observer and the server. Closing the server also closes the observer.
 *
 * @throws The errors of `MeshObserver.open`, or UserError if the port is unavailable.
 */
export async function watchMesh({
  connection,
  formatError = ({ message }) => message,
  isTemporary,
  ...listen
}: WatchMeshOptions): Promise<PageServer> {
  const title = `Mesh at ${connection.peers.join(", ")}`;
  const page = await meshPage(title);
  const feed = new LiveFeed();
  const monitor = new MeshMonitor(isTemporary);
  const dashboard = new MeshDashboard();
  const replay = new MeshReplay(feed, title);
  let observer: MeshObserver | undefined;
  let view = monitor.update([], monotonicNowMs());
  const timer = setInterval(() => {
    view = monitor.update(observer?.members ?? [], monotonicNowMs());
    replay.onView(view);
    const error = observer?.seeds.find(({ state }) => state === "failed")?.lastError;
    feed.broadcast(
      "dashboard",
      dashboard.update(view, monotonicNowMs(), error && formatError(error)),
    );
  }, REFRESH_MS);
  const stop = async (): Promise<void> => {
    clearInterval(timer);
    replay.close();
    await observer?.close();
  };
  try {
    observer = await MeshObserver.open({
      ...connection,
      event: (event) => replay.onEvent(event),
      memberList: (id, members) => monitor.setMemberList(id, members),
      sample: (sample) => monitor.add(sample, monotonicNowMs()),
    });
    const server = await serveLive({
      ...listen,
      feed,
      page,
      // The page shows the addresses of the nodes and the times of their writes.
      isPrivate: true,
      metrics: () => formatViewMetrics(view),
    });
    return { url: server.url, close: () => server.close().finally(stop) };
  } catch (error) {
    await stop();
    throw error;
  }
}
