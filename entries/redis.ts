export * from "../robots/transport/redis/redis_streams.ts";
