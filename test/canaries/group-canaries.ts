import type { Canary } from './canaries.ts';

const FOLDER = 'src/modules/groups/consumer';
const HANDED_OVER = { harness: 'story', story: 'handedOverPartitions' } as const;
const DEPOSED = { harness: 'story', story: 'deposedAssigner', file: `${FOLDER}/group-passes.ts` } as const;
const MIGRATING = { harness: 'story', story: 'migratingConsumers' } as const;

export const GROUP_CANARIES: readonly Canary[] = [
  {
    name: 'leaked-groups-close-the-broker',
    bug: "One program's abandoned groups leave no room for those of others",
    harness: 'story',
    story: 'abandonedGroups',
    file: 'src/modules/groups/group-budget.ts',
    find: 'bytes - heaviest.amount',
    replace: 'bytes',
  },
  {
    name: 'returned-partition-unowned',
    bug: 'A partition that returns to its owner during the revocation loses its owner (KAFKA-16147)',
    ...HANDED_OVER,
    file: `${FOLDER}/group-draft.ts`,
    find: 'if (member !== undefined) this.#claim(member);',
    replace: `if (member !== undefined) this.#claim(member);
      if (old !== undefined && member?.current.revoking.size === 0) {
        this.#release({ ...old, current: { ...old.current, assigned: new Map() } });
      }`,
  },
  {
    name: 'free-once-asked-for',
    bug: 'A partition is free once its revocation is asked for, not once it is confirmed',
    ...HANDED_OVER,
    file: `${FOLDER}/reconcile.ts`,
    find: 'return { ...current, assigned: kept, revoking: surplus };',
    replace: 'return { ...current, assigned: kept };',
  },
  {
    name: 'late-heartbeat-confirms',
    bug: 'A heartbeat on an abandoned connection confirms a revocation that has not begun',
    ...HANDED_OVER,
    file: `${FOLDER}/consumer-protocol.ts`,
    find: 'this.#dropIfLate(request) ?? this.#begin(request)',
    replace: 'this.#begin(request)',
  },
  {
    name: 'former-owner-commits',
    bug: 'Apply accepts any older member epoch, so a late commit overwrites that of the next owner',
    ...HANDED_OVER,
    file: `${FOLDER}/check-member-commit.ts`,
    find: 'epoch < currentEpoch && offsets.every(isOwnedSince)',
    replace: 'epoch < currentEpoch',
  },
  {
    name: 'heartbeat-before-apply',
    bug: 'A heartbeat is answered from the draft, before its change is applied',
    ...DEPOSED,
    find: 'if (this.#hooks.store((errorCode) => this.#end(finished, errorCode))) return;',
    replace: 'if (this.#hooks.store((errorCode) => this.#end([], errorCode))) return respond(finished, 0);',
  },
  {
    name: 'deposed-coordinator-fences',
    bug: 'A deposed coordinator repeats old assignments and fences members whose epoch it does not know',
    ...DEPOSED,
    find: 'step.isRoutine?.(result) ?? false',
    replace: 'true',
  },
  {
    name: 'assigns-from-old-metadata',
    bug: 'A new coordinator computes targets from older metadata than its predecessor',
    harness: 'story',
    story: 'uninformedAssigner',
    file: `${FOLDER}/consumer-group.ts`,
    find: 'image.appliedIndex >= this.#draft.header.metadataIndex',
    replace: 'true',
  },
  {
    name: 'missed-response-fences',
    bug: 'A member that missed the response with its new epoch is fenced',
    harness: 'story',
    story: 'churningConsumers',
    file: `${FOLDER}/consumer-protocol.ts`,
    find: 'memberEpoch === previousEpoch && memberEpoch < epoch && ownsOnlyItsOwn',
    replace: 'false',
  },
  {
    name: 'upgrade-forgets-owners',
    bug: 'The partitions of classic members are free after the upgrade of their group',
    ...MIGRATING,
    file: `${FOLDER}/upgrade-group.ts`,
    find: 'grant(grants, topic.topicId, partition, this.#epoch);',
    replace: '',
  },
  {
    name: 'downgrade-skips-generation',
    bug: "A downgrade takes the group's epoch as the generation, so members lose their partitions without a commit",
    ...MIGRATING,
    file: `${FOLDER}/downgrade-group.ts`,
    find: 'generation: draft.header.assignmentEpoch,',
    replace: 'generation: draft.header.epoch,',
  },
];
