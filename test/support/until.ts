/** vitest.config.ts sets it. The long runs wait for minutes, and have time limits of their own. */
const TIMEOUT_MS = Number(process.env.UNTIL_TIMEOUT_MS ?? Number.POSITIVE_INFINITY);

/** Polls until the condition holds. The error quotes the condition. */
export async function until(
  condition: () => boolean | Promise<boolean>,
  timeoutMs = TIMEOUT_MS,
  pollMs = 20,
): Promise<void> {
  const deadlineMs = performance.now() + timeoutMs;
  while (!(await condition())) {
    if (performance.now() > deadlineMs) throw new Error(`This did not hold within ${timeoutMs} ms: ${condition}`);
    await new Promise((resolve) => setTimeout(resolve, pollMs));
  }
}
