const LENGTH_MAX = 200;

/** A text that a client chose, short enough to be logged or remembered. */
export function shortened(text: string): string {
  // A copy, because a slice would keep the whole text in memory.
  return text.length <= LENGTH_MAX ? text : `${Buffer.from(text.slice(0, LENGTH_MAX))}…`;
}
