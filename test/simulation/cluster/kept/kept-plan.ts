/** The settings of kept WAL segments that a seed draws, so small that its few kilobytes are a heavy load. */
import type { KeptSettings } from '../../../../src/broker/partition/kept/kept-settings.ts';
import type { SeededRandom } from '../../../../src/std/seeded-random.ts';
import type { Draw } from '../draw.ts';

export interface KeptPlan extends Partial<Omit<KeptSettings, 'isHeavy'>> {
  /** How often a load above {@link HEAVY_BYTES_PER_SECOND} counts as heavy. */
  readonly heavyShare: number;
}

/** A few flushes a second. */
const HEAVY_BYTES_PER_SECOND = 20_000;
const NEVER_MS = 2 ** 30;

export function drawKept(draw: Draw, isLong: boolean): KeptPlan | undefined {
  const ageMsMax = draw('kept.ageMsMax').pick([300, 3_000, NEVER_MS, NEVER_MS]);
  const plan = {
    heavyShare: draw('kept.heavyShare').pick([1, 1, 0.7]),
    entryBytesMin: draw('kept.entryBytesMin').pick([64, 64, 600]),
    batchBytesMin: draw('kept.batchBytesMin').pick([0, 0, 200]),
    checkMs: isLong ? 2_000 : draw('kept.checkMs').pick([100, 500]),
    lapMs: isLong ? 600_000 : draw('kept.lapMs').pick([30_000, NEVER_MS]),
    idleMs: draw('kept.idleMs').pick([1_000, NEVER_MS, NEVER_MS]),
    deadShareMax: draw('kept.deadShareMax').pick([0.2, 1e6, 1e6]),
    settleMs: draw('kept.settleMs').pick([0, 1_000]),
    idleAgeMs: ageMsMax / 2,
    ageMsMax,
    retryMs: 500,
    blockRows: draw('kept.blockRows').pick([2, 128]),
  };
  return draw('kept').chance(0.8) ? plan : undefined;
}

export function keptSettingsOf({ heavyShare, ...settings }: KeptPlan, random: SeededRandom): Partial<KeptSettings> {
  return {
    ...settings,
    isHeavy: ({ bytesPerSecond }) => bytesPerSecond > HEAVY_BYTES_PER_SECOND && random.chance(heavyShare),
  };
}
