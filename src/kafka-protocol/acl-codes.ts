/** Kafka's ACL codes. The tables omit those that are valid only in filters. */
export const OPERATION = {
  all: 2,
  read: 3,
  write: 4,
  create: 5,
  delete: 6,
  alter: 7,
  describe: 8,
  clusterAction: 9,
  describeConfigs: 10,
  alterConfigs: 11,
  idempotentWrite: 12,
  createTokens: 13,
  describeTokens: 14,
  twoPhaseCommit: 15,
} as const;

export const RESOURCE_TYPE = {
  topic: 2,
  group: 3,
  cluster: 4,
  transactionalId: 5,
  delegationToken: 6,
  user: 7,
} as const;

export const PATTERN_TYPE = { literal: 3, prefixed: 4 } as const;
export const PERMISSION = { deny: 2, allow: 3 } as const;

/** In filters: matches any code. */
export const ANY = 1;
/** In filters, as a pattern type: every ACL that would apply to the name. */
export const MATCH = 2;

/** The name of the only cluster resource. */
export const CLUSTER_NAME = 'kafka-cluster';

/** A code as Kafka writes it: `DESCRIBE_CONFIGS`. */
export function codeName(codes: Readonly<Record<string, number>>, code: number): string {
  const name = Object.keys(codes).find((each) => codes[each] === code) ?? `${code}`;
  return name.replace(/[A-Z]/g, (letter) => `_${letter}`).toUpperCase();
}
