/** Checked before a change is forwarded, because a controller of an older version would not know it. */
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { LEVEL, needsLevel } from '../../../std/feature-level.ts';
import type { Outcome } from './change-outcomes.ts';
import { refuse } from './change-outcomes.ts';

type LevelRefusal = (image: { readonly featureLevel: number }) => Outcome | undefined;

export const movesLevelRefusal: LevelRefusal = refuseBelow(LEVEL.reassignment, 'Moving partitions');
export const securityLevelRefusal: LevelRefusal = refuseBelow(LEVEL.security, 'This request');
export const groupConfigsLevelRefusal: LevelRefusal = refuseBelow(LEVEL.consumerGroups, 'Configuring a group');

function refuseBelow(level: number, subject: string): LevelRefusal {
  return ({ featureLevel }) =>
    featureLevel < level ? refuse(ErrorCode.UNSUPPORTED_VERSION, needsLevel(subject, level, featureLevel)) : undefined;
}
