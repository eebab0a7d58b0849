/** The work budgets that a seed draws, so small that its few kilobytes fill them. */
import type { BrokerConfig } from '../../../../src/broker/config/broker-config.ts';
import type { BrokerMachine } from '../../../../src/server/broker-machine.ts';
import { WORK_SIZES } from '../../../../src/std/work-budgets.ts';
import type { Draw } from '../draw.ts';

export interface BudgetPlan {
  readonly sizes: typeof WORK_SIZES;
  readonly raft: BrokerMachine['raftSettings'];
  readonly overrides: Partial<BrokerConfig>;
}

const KIB = 1024;

/** A seed that ends with large data has all of these, and so have the scripted scenarios for it. */
export const SMALL_BUDGETS = {
  sizes: {
    copyPieceBytes: 4 * KIB,
    copyWriteBytes: 4 * KIB,
    copySaveBytes: 16 * KIB,
    uploadReadBytes: 24 * KIB,
    remoteReadBytes: 2 * KIB,
    restoreChunkBytes: 6 * KIB,
    restoreRunBytes: 16 * KIB,
    cleanerReadBytes: 2 * KIB,
    cleanerOpenBytes: 4 * KIB,
    cleanerSmallBytes: 8 * KIB,
    abortsPerBlock: 1,
    backupUploadMs: 200,
    backupWholeObjects: 1,
    backfillWaitMs: 50,
    exportTaskBytes: 16 * KIB,
    exportAppendBytes: 8 * KIB,
    jobsReadAhead: 4,
    jobsPerBlock: 4,
    scrubRangeBytes: 16 * KIB,
  },
  raft: { catchUpWindowBytes: 16 * KIB, catchUpsSendingMax: 1, catchUpsReceivingMax: 1, catchUpAgainEntries: 8 },
  // Three chunks.
  overrides: { 'remote.fetch.cache.bytes': 18 * KIB },
} satisfies BudgetPlan;

/** The share of seeds in which each budget is small. */
const SHARE = 0.5;

export function drawBudgets(draw: Draw, areAllSmall: boolean): BudgetPlan {
  const some = <Values extends object>(values: Values): Partial<Values> =>
    Object.fromEntries(
      Object.entries(values).filter(([name]) => draw(`budget.${name}`).chance(SHARE) || areAllSmall),
    ) as Partial<Values>;
  const { sizes, raft, overrides } = SMALL_BUDGETS;
  return { sizes: { ...WORK_SIZES, ...some(sizes) }, raft: some(raft), overrides: some(overrides) };
}
