/** A broker that does not know `--point` ignores it. */
export function refuseOtherPoint(wanted: number | undefined, found: number): void {
  if (wanted === undefined || wanted === found) return;
  throw new Error(`The brokers are too old for --point, and took point ${found}: upgrade them, or use --as-of`);
}
