export * from "#express_rate_limit";
