/**
 * The package version. Must match package.json.
 *
 * @module
 */

export const VERSION = "0.3.0";
