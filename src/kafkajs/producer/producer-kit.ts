import type { Logger, PartitionerArgs } from 'kafkajs';
import type { Errors, Load } from '../internals.ts';
import type { BrokerLinks } from './broker-links.ts';
import type { RetryBudget } from './retry-budget.ts';

/** What the parts of one repaired producer share. */
export interface ProducerKit {
  readonly load: Load;
  readonly errors: Errors;
  readonly links: BrokerLinks;
  readonly logger: Logger;
  readonly metadataMaxAge: number;
  readonly partitioner: (input: PartitionerArgs) => number;
  readonly newBudget: () => RetryBudget;
  /** Runs work that serves many calls outside the async context of any of them. */
  readonly detach: (work: () => void) => void;
}
