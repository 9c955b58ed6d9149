/**
 * Reads docker-compose.yml and the Dockerfile, for tests that run their commands without Docker.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";

import { PACKAGE_ROOT } from "../../lib/platform/paths.ts";

export type Variables = Readonly<Record<string, string>>;

export interface Service {
  readonly command: string;
  readonly environment?: Record<string, string | null>;
  readonly volumes?: readonly string[];
  readonly ports?: readonly string[];
  readonly extends?: { readonly file: string; readonly service: string };
}

export const SERVICES: Record<"redis" | "live" | "robot" | "page", Service> = parse(
  read("docker-compose.yml"),
  { merge: true },
).services;

/** The variables for hearsay that the Dockerfile sets. */
export const IMAGE_ENVIRONMENT = {
  HEARSAY_RUNS_DIR: /HEARSAY_RUNS_DIR=(\S+)/.exec(read("Dockerfile"))![1]!,
};

/** Returns the arguments and environment of a service, given the variables in the user's shell. */
export function containerOf(
  name: "live" | "robot" | "page",
  shell: Variables,
): { args: string[]; env: Variables } {
  const variables: Variables = { COMPOSE_PROJECT_NAME: "hearsay", ...shell };
  const { environment = {}, command } = SERVICES[name];
  const env = Object.entries(environment).map(([variable, value]) => [
    variable,
    value === null ? (variables[variable] ?? "") : interpolate(value, variables),
  ]);
  const args = interpolate(command, variables).trim().split(" ");
  return { args, env: { ...IMAGE_ENVIRONMENT, ...Object.fromEntries(env) } };
}

/** Expands `${NAME}`, `${NAME:-default}` and `${NAME:+alternative}` as Compose does. */
export function interpolate(text: string, variables: Variables = {}): string {
  const expression = /\$\{(\w+)(?::([-+])([^}]*))?\}/g;
  return text.replaceAll(expression, (_, name: string, sign?: string, word: string = "") => {
    const value = variables[name] ?? "";
    return sign === "+" ? value && word : value || word;
  });
}

function read(file: string): string {
  return readFileSync(join(PACKAGE_ROOT, file), "utf8");
}
