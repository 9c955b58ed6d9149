/**
 * Tests `withDeadline` and `sleep`.
 *
 * @module
 */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { DeadlineExceededError, sleep, withDeadline } from "../../../lib/platform/deadline.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const NEVER = new Promise<never>(() => {});

test("passes through a result or error that arrives before the deadline", async () => {
  await expect(withDeadline(Promise.resolve(7), 10, "work")).resolves.toBe(7);
  const failure = new Error("no");
  await expect(withDeadline(Promise.reject(failure), 10, "work")).rejects.toBe(failure);
});

test("clears its timer when the wrapped promise resolves or rejects", async () => {
  await withDeadline(Promise.resolve(), 10_000, "work");
  await withDeadline(Promise.reject(new Error("no")), 10_000, "work").catch(() => {});
  await Promise.resolve();
  expect(vi.getTimerCount()).toBe(0);
});

test("rejects at the deadline with an error that includes the operation name and timeout", async () => {
  const settled = vi.fn<(error: unknown) => void>();
  withDeadline(NEVER, 250, "closing the socket").catch(settled);
  await vi.advanceTimersByTimeAsync(249);
  expect(settled).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);
  expect(settled).toHaveBeenCalledExactlyOnceWith(
    expect.objectContaining({
      name: "DeadlineExceededError",
      message: "closing the socket took longer than 250 ms",
    }),
  );
  expect(settled.mock.calls[0]![0]).toBeInstanceOf(DeadlineExceededError);
});

test("a failure after the deadline causes no unhandled rejection", async () => {
  const unhandled = vi.fn<() => void>();
  process.on("unhandledRejection", unhandled);
  const late = Promise.withResolvers<void>();
  const limited = withDeadline(late.promise, 10, "work").catch((error: unknown) => error);
  await vi.advanceTimersByTimeAsync(10);
  expect(await limited).toBeInstanceOf(DeadlineExceededError);
  late.reject(new Error("too late"));
  vi.useRealTimers();
  await new Promise((resolve) => {
    setImmediate(resolve);
  });
  process.off("unhandledRejection", unhandled);
  expect(unhandled).not.toHaveBeenCalled();
});

test("ignores a result that arrives after the deadline", async () => {
  const late = Promise.withResolvers<number>();
  const limited = withDeadline(late.promise, 10, "work").catch((error: unknown) => error);
  await vi.advanceTimersByTimeAsync(10);
  late.resolve(1);
  expect(await limited).toBeInstanceOf(DeadlineExceededError);
});

test("sleep() resolves only after its delay has elapsed", async () => {
  const awake = vi.fn<() => void>();
  void sleep(100).then(awake);
  await vi.advanceTimersByTimeAsync(99);
  expect(awake).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);
  expect(awake).toHaveBeenCalledOnce();
});
