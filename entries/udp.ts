export * from "../robots/transport/udp/udp_transport.ts";
