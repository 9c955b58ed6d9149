export * from "#express_session";
