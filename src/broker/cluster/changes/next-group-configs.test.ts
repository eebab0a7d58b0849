import { describe, expect, test } from 'vitest';
import { NO_LIMITS } from '../../../../test/fakes/no-limits.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { logIndex, term } from '../../../std/brands.ts';
import { FLOOR_LEVEL, LEVEL } from '../../../std/feature-level.ts';
import { GROUP } from '../../security/rights.ts';
import type { ConfigChange } from '../controller/change-requests.ts';
import { applyMetadataCommand } from '../metadata/apply-metadata-command.ts';
import { decodeMetadataCommand, encodeMetadataCommand } from '../metadata/metadata-command.ts';
import { MetadataState } from '../metadata/metadata-state.ts';
import { decodeMetadataState, encodeMetadataState } from '../metadata/metadata-state-codec.ts';
import { PersistentMap } from '../metadata/persistent-map.ts';
import { restoredState } from '../metadata/restored-state.ts';
import { alterConfigs } from './alter-configs.ts';
import { CONFIGURED_GROUPS_MAX } from './next-group-configs.ts';
import type { PlanContext } from './plan.ts';

const SESSION = 'consumer.session.timeout.ms';
const HEARTBEAT = 'consumer.heartbeat.interval.ms';
const { NONE, INVALID_CONFIG, INVALID_REQUEST, POLICY_VIOLATION } = ErrorCode;

/** Plans and applies changes, and passes commands and states through their stored forms. */
class Controller {
  state: MetadataState;
  fileValues = new Map<string, string>();
  isAllowed: PlanContext['isAllowed'] = () => true;

  constructor(featureLevel: number = FLOOR_LEVEL) {
    this.state = MetadataState.initial('cluster').with({ featureLevel });
  }

  alter(...changes: ConfigChange[]): number[] {
    const { state, fileValues, isAllowed } = this;
    const context = { state, isAllowed, limits: NO_LIMITS, defaults: { fileValues } } as unknown as PlanContext;
    const { command, finish } = alterConfigs.plan(context, { kind: 'alterConfigs', changes, validateOnly: false });
    const payload = command && Buffer.concat(encodeMetadataCommand(command, state.featureLevel));
    const applied = payload && applyMetadataCommand(state, decodeMetadataCommand(payload));
    this.state = decodeMetadataState(encodeMetadataState(applied?.state ?? state));
    return finish(applied?.result).map(({ errorCode }) => errorCode);
  }
}

function group(resourceName: string, configs: Record<string, string | null>): ConfigChange {
  const operations = Object.entries(configs).map(
    ([name, value]) => ({ name, value, operation: value === null ? 'delete' : 'set' }) as const,
  );
  return { resource: 'group', resourceName, operations };
}

const stored = ({ groupConfigs }: MetadataState) =>
  Object.fromEntries([...groupConfigs].map(([id, configs]) => [id, Object.fromEntries(configs)]));

describe('configs of groups', () => {
  test('are stored for each group by itself, until the last one is deleted', () => {
    const controller = new Controller();
    const changes = [group('a', { [SESSION]: '50000' }), group('b', { [SESSION]: '44999' }), group('', {})];
    expect(controller.alter(...changes, group('x'.repeat(1025), {}), group('c', { [HEARTBEAT]: '15000' }))).toEqual([
      NONE,
      INVALID_CONFIG,
      INVALID_REQUEST,
      INVALID_REQUEST,
      NONE,
    ]);
    expect(controller.alter(group('a', { [HEARTBEAT]: '6000' }), group('c', { [HEARTBEAT]: null }))).toEqual([0, 0]);
    expect(stored(controller.state)).toEqual({ a: { [SESSION]: '50000', [HEARTBEAT]: '6000' } });
  });

  test('keep the heartbeat below the session timeout, and stay changeable when the bounds move', () => {
    const controller = new Controller();
    controller.fileValues.set('group.consumer.min.session.timeout.ms', '1000');
    expect(controller.alter(group('a', { [SESSION]: '5000' }), group('b', { [SESSION]: '5001' }))).toEqual([
      INVALID_CONFIG,
      NONE,
    ]);
    controller.fileValues.clear();
    expect(controller.alter(group('b', { [HEARTBEAT]: '7000' }))).toEqual([NONE]);
  });

  test('need the permission on the group', () => {
    const controller = new Controller();
    controller.isAllowed = (right, name) => right === GROUP.alterConfigs && name === 'a';
    expect(controller.alter(group('a', { [SESSION]: '50000' }), group('b', { [SESSION]: '50000' }))).toEqual([
      NONE,
      ErrorCode.GROUP_AUTHORIZATION_FAILED,
    ]);
  });

  test('are limited to a number of groups', () => {
    const controller = new Controller();
    const configs = new Map([[SESSION, '50000']]);
    const many = Array.from({ length: CONFIGURED_GROUPS_MAX - 1 }, (_, at) => [`${at}`, configs] as const);
    controller.state = controller.state.with({
      groupConfigs: PersistentMap.from<string, ReadonlyMap<string, string>>(many),
    });
    const changes = ['last', 'beyond', '0'].map((id) => group(id, { [HEARTBEAT]: '6000' }));
    expect(controller.alter(...changes)).toEqual([NONE, POLICY_VIOLATION, NONE]);
  });

  test('are restored, unless the new cluster has its own for the group', () => {
    const [old, own] = [new Controller(), new Controller()];
    old.alter(group('a', { [SESSION]: '50000' }), group('b', { [SESSION]: '50000' }));
    own.alter(group('b', { [HEARTBEAT]: '6000' }));
    const seed = { index: logIndex(1), term: term(1) };
    const origin = { address: 'backups', clusterId: 'old', point: 1, pointMs: 1, timeMs: 2, seed };
    expect(stored(restoredState(own.state, old.state, origin, [])!)).toEqual({
      a: { [SESSION]: '50000' },
      b: { [HEARTBEAT]: '6000' },
    });
  });
});

test.each([
  ['group.consumer.assignment.interval.ms', '15000', '15001'],
  ['compression.gzip.level', '9', '0'],
])('%s can be set for all brokers', (name, valid, invalid) => {
  const set = (value: string): ConfigChange => ({ ...group('', { [name]: value }), resource: 'broker' });
  expect(new Controller().alter(set(invalid))).toEqual([INVALID_CONFIG]);
  expect(new Controller().alter(set(valid))).toEqual([NONE]);
});

test.each([
  ['errors.deadletterqueue.auto.create.topics.enable', 'true'],
  ['errors.deadletterqueue.topic.name.prefix', 'dead.'],
  ['log.cleaner.io.max.bytes.per.second', '1.7976931348623157E308'],
])('%s=%s can be set once all brokers obey it', (name, value) => {
  const change: ConfigChange = { ...group('', { [name]: value }), resource: 'broker' };
  expect(new Controller().alter(change)).not.toEqual([NONE]);
  expect(new Controller(LEVEL.kafka44Configs).alter(change)).toEqual([NONE]);
});
