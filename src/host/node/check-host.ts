import { availableParallelism } from 'node:os';
import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import { capacityWarnings } from '../capacity-warnings.ts';
import { refuseFormerBrokers } from './refuse-former-brokers.ts';

/** Checks brokers.per.host against this machine. Throws a BrokerConfigError, or returns warnings. */
export function checkHost(first: BrokerConfig): string[] {
  refuseFormerBrokers(first);
  return capacityWarnings(first['brokers.per.host'], availableParallelism());
}
