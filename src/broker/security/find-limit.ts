import { type ClientQuota, type QuotaEntity, quotaKey } from './client-quota.ts';
import { shortened } from './shortened.ts';

export interface FoundLimit {
  readonly limit: number;
  /** Clients with the same key share the limit. */
  readonly share: string;
}

/** Finds the most specific quota that sets `key` (Kafka's `DefaultQuotaCallback`). */
export function findLimit(
  quotas: { get(key: string): ClientQuota | undefined },
  key: string,
  { user, clientId }: { readonly user: string; readonly clientId: string },
): FoundLimit | undefined {
  const client = `\0${shortened(clientId)}`;
  const both = user + client;
  const candidates: readonly (readonly [share: string, entity: QuotaEntity])[] = [
    [both, of(['client-id', clientId], ['user', user])],
    [both, of(['client-id', null], ['user', user])],
    [`${user}\0`, of(['user', user])],
    [both, of(['client-id', clientId], ['user', null])],
    [both, of(['client-id', null], ['user', null])],
    [`${user}\0`, of(['user', null])],
    [client, of(['client-id', clientId])],
    [client, of(['client-id', null])],
  ];
  for (const [share, entity] of candidates) {
    const limit = quotas.get(quotaKey(entity))?.limits.find(([name]) => name === key)?.[1];
    if (limit !== undefined) return { limit, share };
  }
  return undefined;
}

function of(...entity: QuotaEntity): QuotaEntity {
  return entity;
}
