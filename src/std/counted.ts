/** 1 → "1 record", 1200 → "1,200 records". Without Intl, which takes longer to load than a command to run. */
export function counted(count: number, noun: string, plural = `${noun}s`): string {
  return `${`${count}`.replace(/\B(?=(\d{3})+$)/g, ',')} ${count === 1 ? noun : plural}`;
}
