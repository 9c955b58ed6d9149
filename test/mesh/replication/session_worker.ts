/**
 * A process that shares the directory in `DIR` with the other workers. It sends a message once the
 * mesh is open, and answers each message `[command, user]` with the command's result.
 *
 * @module
 */
import { Cookie, type SessionData } from "express-session";
import { MeshSessionStore } from "../../../mesh/adapters/express_session.ts";
import { Mesh } from "../../../mesh/mod.ts";

const mesh = await Mesh.open({ peers: ["workers"], dir: process.env.DIR! });
const store = new MeshSessionStore(mesh, { timeoutMs: 200 });
const commands = {
  logIn: (user: string) => store.set(user, { cookie: new Cookie() } as SessionData),
  logOut: (user: string) => store.destroy(user),
  users: async () => (await store.ids())?.sort(),
};

export type SessionCommand = keyof typeof commands;

process.on("message", ([command, user]: [SessionCommand, string]) => {
  void mesh.joined().then(async () => process.send!({ result: await commands[command](user) }));
});
process.on("SIGINT", () => void mesh.close().then(() => process.exit()));
process.send!({});
