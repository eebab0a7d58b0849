import type { Canary } from './canaries.ts';

const FOLDER = 'src/modules/queues/limits';

/** Each lets a group exceed its limits or its pause, or wait without a reason. */
export const GROUP_LIMIT_CANARIES: readonly Canary[] = [
  {
    name: 'ledger-starts-empty',
    bug: 'A new coordinator does not continue the ledger of its predecessor',
    harness: 'story',
    story: 'rateThroughFailovers',
    file: `${FOLDER}/kept-ledger.ts`,
    find: 'groups.ledgers.get(groupId) ?? ',
    replace: '',
  },
  {
    name: 'inherited-leases-uncounted',
    bug: 'A new leader reports only the locks that it has given itself',
    harness: 'story',
    story: 'concurrencyThroughFailovers',
    file: `${FOLDER}/permit-account.ts`,
    find: '? lockedCount : 0',
    replace: '? Math.min(lockedCount, permits.started) : 0',
  },
  {
    name: 'restore-drops-ledger',
    bug: 'A restored group starts with an empty window',
    harness: 'story',
    story: 'rateAfterRestore',
    file: 'src/modules/groups/consumer-offsets-extension.ts',
    find: 'ledger && restoredLedger(ledger)',
    replace: 'undefined',
  },
  {
    name: 'turn-without-nudge',
    bug: 'A partition learns of its turn only when it asks again',
    harness: 'story',
    story: 'partitionsTakeTurns',
    file: `${FOLDER}/core/waiting-line.ts`,
    find: 'nudged.push(place.broker);',
    replace: '',
  },
  {
    name: 'resume-wakes-nothing',
    bug: 'The fetches of a resumed group wait until their time is up',
    harness: 'story',
    story: 'resumedGroup',
    file: `${FOLDER}/serve-limits.ts`,
    find: 'shares.didChangeConfigs(known);',
    replace: '',
  },
  {
    name: 'permit-used-again',
    bug: 'A delivery does not use its permit up',
    harness: 'cluster',
    requires: ['groupLimits'],
    isFocused: true,
    file: `${FOLDER}/permits.ts`,
    find: 'this.#unused = Math.max(0, this.#unused - count);',
    replace: '',
  },
];
