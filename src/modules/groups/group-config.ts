export interface GroupConfig {
  /** group.initial.rebalance.delay.ms */
  readonly initialRebalanceDelayMs: number;
  /** group.min.session.timeout.ms, group.max.session.timeout.ms */
  readonly sessionTimeoutMinMs: number;
  readonly sessionTimeoutMaxMs: number;
  /** group.max.size */
  readonly membersMax: number;
  /** offset.metadata.max.bytes, which counts characters. */
  readonly offsetMetadataLengthMax: number;
  /** offsets.retention.minutes */
  readonly offsetsRetentionMs: number;
}
