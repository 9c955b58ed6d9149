export * from "../robots/transport/redis_streams.ts";
