export * from "../robots/transport/http/http_transport.ts";
