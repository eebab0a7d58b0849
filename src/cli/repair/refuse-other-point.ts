/** Older brokers silently ignore `--point`. */
export function refuseOtherPoint(wanted: number | undefined, found: number): void {
  if (wanted === undefined || wanted === found) return;
  throw new Error(
    `The brokers are too old for --point, and used recovery point ${found}: upgrade them, or use --as-of`,
  );
}
