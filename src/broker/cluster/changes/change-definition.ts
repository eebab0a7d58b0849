/**
 * Brokers send changes to the controller, which plans a command for each, and the metadata group replicates the
 * commands. Most kinds define both a change and a command under one name.
 */
import type { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import type { MetadataState } from '../metadata/metadata-state.ts';
import type { Applied } from './applied.ts';
import type { Plan, PlanContext } from './plan.ts';

interface Named {
  readonly kind: string;
}

export interface CommandDefinition<Command extends Named> {
  readonly kind: Command['kind'];
  /** Stored in the Raft log, like the output of `write`. Never change or reuse a code. */
  readonly code: number;
  write(writer: ByteWriter, command: Command): void;
  read(reader: ByteReader): Omit<Command, 'kind'>;
  /**
   * Must be pure. An earlier controller's command may have been applied since validation, so check again whatever the
   * state's consistency depends on, and report violations as outcomes.
   */
  apply(state: MetadataState, command: Command): Applied;
}

export interface ChangeDefinition<Change extends Named, Result, Command extends Named = Change> {
  readonly kind: Change['kind'];
  /** Validates the change, resolves defaults and places replicas. Must depend only on its arguments. */
  plan(context: PlanContext, change: Change): Plan<Command, Result>;
}
