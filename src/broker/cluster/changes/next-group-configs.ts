import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { changeGroupConfigs } from '../../config/config-change.ts';
import { levelRefusal } from '../../config/config-effects.ts';
import { GROUP_CONFIGS, type GroupTimeProperties } from '../../config/group-config.ts';
import { groupConfigFlaw } from '../../config/group-config-rules.ts';
import { type Outcome, refuse } from '../controller/change-outcomes.ts';
import type { ConfigChange } from '../controller/change-requests.ts';
import { CONFIGURED_GROUPS } from '../metadata/metadata-limits.ts';
import type { PlanContext } from './plan.ts';

/** A group need not exist, and its configs outlive it. These two limits keep all of them at about 20 MB. */
export const CONFIGURED_GROUPS_MAX = CONFIGURED_GROUPS.setBy;
export const GROUP_ID_BYTES_MAX = 1024;

/** A group's complete configs after the change. `added` groups got their first config earlier in the same request. */
export function nextGroupConfigs(
  { state, onLimit }: PlanContext,
  bounds: GroupTimeProperties,
  { resourceName: groupId, operations }: ConfigChange,
  added: number,
): { readonly configs: ReadonlyMap<string, string>; readonly isAdded: boolean } | Outcome {
  if (groupId === '') return refuse(ErrorCode.INVALID_REQUEST, 'The group id must not be empty');
  if (Buffer.byteLength(groupId) > GROUP_ID_BYTES_MAX) {
    return refuse(
      ErrorCode.INVALID_REQUEST,
      `The id of a group with configs is limited to ${GROUP_ID_BYTES_MAX} bytes`,
    );
  }
  const current = state.groupConfigs.get(groupId);
  const next = changeGroupConfigs(current ?? new Map(), operations);
  if (next.kind === 'refused') return refuse(next.errorCode, next.message);
  const changed = operations.map(({ name }) => name);
  const flaw =
    levelRefusal(GROUP_CONFIGS, next.configs, state.featureLevel) ?? groupConfigFlaw(next.configs, changed, bounds);
  if (flaw !== undefined) return refuse(ErrorCode.INVALID_CONFIG, flaw);
  const isAdded = current === undefined && next.configs.size > 0;
  if (isAdded && state.groupConfigs.size + added >= CONFIGURED_GROUPS_MAX) {
    onLimit?.(CONFIGURED_GROUPS);
    return refuse(
      ErrorCode.POLICY_VIOLATION,
      `The cluster has reached its limit of ${CONFIGURED_GROUPS_MAX} groups with configs. Delete the configs of groups that are no longer used`,
    );
  }
  return { configs: next.configs, isAdded };
}
