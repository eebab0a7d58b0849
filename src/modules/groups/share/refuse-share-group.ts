import { GROUP_ID_BYTES_MAX } from '../../../broker/cluster/changes/next-group-configs.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';

/** Every settlement carries the group's id, and every share group must be able to have configs. */
export const ID_BYTES_MAX = GROUP_ID_BYTES_MAX;

export interface Verdict {
  readonly errorCode: ErrorCode;
  readonly errorMessage?: string;
}

/** Undefined if a share group can have this id. */
export function refuseShareGroup(groupId: string): Verdict | undefined {
  if (groupId !== '' && Buffer.byteLength(groupId) <= ID_BYTES_MAX) return undefined;
  return {
    errorCode: ErrorCode.INVALID_GROUP_ID,
    errorMessage: `The id of a share group must have 1 to ${ID_BYTES_MAX} bytes`,
  };
}
