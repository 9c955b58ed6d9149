/** An Express server with sessions, for the simulator. Its arguments are the other servers' names. */
import express from "express";
import session from "express-session";

import { MeshSessionStore } from "../../../mesh/adapters/express_session.ts";
import { Mesh } from "../../../mesh/mod.ts";

declare module "express-session" {
  interface SessionData {
    visits?: number;
  }
}

const peers = process.argv.slice(2).map((name) => `${name}:7946`);
const mesh = await Mesh.open({ bind: "0.0.0.0:7946", peers, insecure: true });
// The server listens before the mesh has joined, so that the store has to hold requests back.
const store = new MeshSessionStore(mesh, { onUnconfirmed() {} });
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
