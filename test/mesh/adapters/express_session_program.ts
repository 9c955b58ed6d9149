/** An Express server with sessions, for the simulator. Its arguments are the other servers' names. */
import express from "express";
import session from "express-session";

import { MeshSessionStore } from "../../../mesh/adapters/express_session.ts";
import { Mesh } from "../../../mesh/mod.ts";

declare module "express-session" {
  interface SessionData {
    visits?: number;
    token?: string;
  }
}

const peers = process.argv.slice(2).map((name) => `${name}:7946`);
const mesh = await Mesh.open({ bind: "0.0.0.0:7946", peers, insecure: true });
// The server listens before the mesh has joined, so that the store has to hold requests back.
const store = new MeshSessionStore(mesh, { sizeBytesMax: 1024 * 1024, onUnconfirmed() {} });
// A deliberate bug, for the test of the oracle: reads protect a session only after a delay.
if (process.env["BUG"] === "late-protection") {
  const unused = mesh.map("sessions:unused");
  const remove = unused.delete.bind(unused);
  unused.delete = (id) => Boolean(setTimeout(remove, 25_000, id).unref());
}
const cookie = { maxAge: 600_000 };

const server = express()
  .use(session({ store, cookie, resave: false, secret: "secret", saveUninitialized: false }))
  // Like Passport, replace the session first, which takes two writes.
  .get("/login", (request, response, next) => {
    request.session.regenerate((error) => {
      if (error) return next(error);
      request.session.visits = 1;
      return response.json(true);
    });
  })
  .get("/form/:sizeBytes", (request, response, next) => {
    request.session.visits = 1;
    request.session.token = "x".repeat(Number(request.params.sizeBytes));
    request.session.save((error) => (error ? next(error) : response.json(true)));
  })
  .get("/read", (request, response) => response.json(request.session.visits !== undefined))
  .get("/visit/:delayMs", (request, response) => {
    const { visits } = request.session;
    setTimeout(() => {
      if (visits !== undefined) request.session.visits = visits + 1;
      response.json(visits !== undefined);
    }, Number(request.params.delayMs));
  })
  .get("/logout", (request, response, next) => {
    const wasLoggedIn = request.session.visits !== undefined;
    request.session.destroy((error) => (error ? next(error) : response.json(wasLoggedIn)));
  })
  .listen(80);

process.once("SIGTERM", () => {
  server.close(() => void mesh.drain().then(() => mesh.close()));
});
