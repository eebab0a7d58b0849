import { GROUP_ID_BYTES_MAX } from '../../../broker/cluster/changes/next-group-configs.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { LEVEL, needsLevel } from '../../../std/feature-level.ts';

/** Every settlement carries the group's id, and every share group must be able to have configs. */
export const ID_BYTES_MAX = GROUP_ID_BYTES_MAX;

export interface Verdict {
  readonly errorCode: ErrorCode;
  readonly errorMessage?: string;
}

/** Undefined if the cluster can have a share group with this id. */
export function refuseShareGroup(
  groupId: string,
  { featureLevel }: { readonly featureLevel: number },
): Verdict | undefined {
  if (featureLevel < LEVEL.shareGroups) {
    return {
      errorCode: ErrorCode.UNSUPPORTED_VERSION,
      errorMessage: needsLevel('A share group', LEVEL.shareGroups, featureLevel),
    };
  }
  if (groupId !== '' && Buffer.byteLength(groupId) <= ID_BYTES_MAX) return undefined;
  return {
    errorCode: ErrorCode.INVALID_GROUP_ID,
    errorMessage: `The id of a share group must have 1 to ${ID_BYTES_MAX} bytes`,
  };
}
