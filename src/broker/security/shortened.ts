const LENGTH_MAX = 200;

/** Truncates client-supplied text for logging or caching. */
export function shortened(text: string): string {
  // A copy, because a slice would keep the whole text in memory.
  return text.length <= LENGTH_MAX ? text : `${Buffer.from(text.slice(0, LENGTH_MAX))}…`;
}
