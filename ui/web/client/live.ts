/**
 * Entry point of the live page of a run.
 *
 * @module
 */
import { startLiveView } from "./live_view.ts";

startLiveView();
