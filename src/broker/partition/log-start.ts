/** The offset before which a replica's records are deleted. */
export interface LogStart {
  readonly replicaId: number;
  readonly topicId: string;
  readonly partition: number;
  readonly offset: number;
  /** The replica's applied term. Records of later terms are not deleted, because a recovery can reuse offsets. */
  readonly term: number;
}
