/** Counters in a broker's status, from whose differences a tool computes how busy it is. */
export interface BrokerLoad {
  readonly startedAtMs: number | undefined;
  readonly cpuMs: number;
  /** Flushes of the WAL by their duration; there is one count more than bounds. */
  readonly flushes: { readonly boundsMs: readonly number[]; readonly counts: readonly number[] };
  /** With less free space the broker takes no records. */
  readonly freeBytesMin: number;
}
