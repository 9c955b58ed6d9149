/**
 * The playground and its path, for the tools that put it into the package, the site and the pictures.
 *
 * @module
 */
export { PLAYGROUND } from "../../cli/playground.ts";
export { buildPlayground } from "../../lab/playground/build.ts";
