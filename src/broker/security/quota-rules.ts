/** Validates quotas (Kafka's `ClientQuotaControlManager`). */
import type { QuotaEntity } from './client-quota.ts';
import { parseAddress } from './ip-address.ts';

interface Limit {
  readonly isInteger: boolean;
  /** The kind of entity that it applies to. */
  readonly of: 'client' | 'ip';
}

const LIMITS: Readonly<Record<string, Limit>> = {
  producer_byte_rate: { isInteger: true, of: 'client' },
  consumer_byte_rate: { isInteger: true, of: 'client' },
  request_percentage: { isInteger: false, of: 'client' },
  controller_mutation_rate: { isInteger: false, of: 'client' },
  connection_creation_rate: { isInteger: true, of: 'ip' },
};

export const ENTITY_TYPES: ReadonlySet<string> = new Set(['user', 'client-id', 'ip']);

/** Why the entity is invalid; undefined if it is valid. */
export function entityProblem(entity: QuotaEntity): string | undefined {
  const types = entity.map(([type]) => type);
  if (types.length === 0) return 'The quota entity is empty';
  const stray = types.find((type) => !ENTITY_TYPES.has(type));
  if (stray !== undefined) return `Unknown quota entity type "${stray}": use user, client-id or ip`;
  if (new Set(types).size < types.length) return 'An entity type is given twice';
  if (types.includes('ip') && types.length > 1) return 'The entity type ip cannot be combined with others';
  if (entity.some(([, name]) => name === '')) return 'An entity name is empty';
  const address = entity.find(([type]) => type === 'ip')?.[1];
  return address != null && parseAddress(address) === undefined ? `${address} is not an IP address` : undefined;
}

/** Why the change is invalid; undefined if it is valid. An undefined `value` removes the limit. */
export function limitProblem(entity: QuotaEntity, key: string, value: number | undefined): string | undefined {
  const isIp = entity.some(([type]) => type === 'ip');
  const limit = Object.hasOwn(LIMITS, key) ? LIMITS[key] : undefined;
  if (limit === undefined || (limit.of === 'ip') !== isIp) {
    const keys = Object.keys(LIMITS).filter((each) => (LIMITS[each]!.of === 'ip') === isIp);
    return `Quota ${key} is not valid for this entity. Allowed: ${keys.join(', ')}`;
  }
  if (value === undefined) return undefined;
  if (!(value > 0) || !Number.isFinite(value)) return `Quota ${key} must be greater than 0`;
  return limit.isInteger && !Number.isSafeInteger(value) ? `Quota ${key} must be a whole number` : undefined;
}
