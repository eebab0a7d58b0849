/** The routes of compatibility levels and modes, for a subject and for the whole registry. */
import { REGISTRY_ERROR, RegistryError } from '../../../admin-api/registry-error.ts';
import type { RegistrySettings } from '../../../broker/cluster/schemas/schema-edit.ts';
import { GLOBAL, levelOf, modeOf } from '../../../broker/cluster/schemas/schema-rules.ts';
import type { SchemaState } from '../../../broker/cluster/schemas/schema-state.ts';
import { CLUSTER, TOPIC } from '../../../broker/security/rights.ts';
import type { Registry } from '../registry.ts';
import type { Call } from './call.ts';
import type { Route } from './router.ts';

interface Section {
  readonly name: 'config' | 'mode';
  readonly keys: readonly (keyof RegistrySettings)[];
  /** The error for a subject that has none of its own. */
  readonly missing: number;
  inForce(state: SchemaState, subject: string): object;
}

const SECTIONS: readonly Section[] = [
  {
    name: 'config',
    keys: ['compatibility', 'normalize'],
    missing: REGISTRY_ERROR.noSubjectConfig,
    inForce: (state, subject) => ({
      compatibilityLevel: levelOf(state, subject),
      normalize: state.settings.get(subject)?.normalize ?? state.settings.get(GLOBAL)?.normalize,
    }),
  },
  {
    name: 'mode',
    keys: ['mode'],
    missing: REGISTRY_ERROR.noSubjectMode,
    inForce: (state, subject) => ({ mode: modeOf(state, subject) }),
  },
];

export function settingsRoutes(registry: Registry): Route[] {
  return SECTIONS.flatMap(({ name, keys, missing, inForce }) => {
    const isGlobal = (call: Call): boolean => [undefined, ':.:'].includes(call.parts.subject);
    const hasOwn = ({ settings }: SchemaState, subject: string): boolean =>
      subject === GLOBAL || keys.some((key) => settings.get(subject)?.[key] !== undefined);

    async function read(call: Call): Promise<object> {
      const subject = isGlobal(call) ? GLOBAL : call.subjectFor();
      const state = await registry.current();
      // kafkajs's client would take the global level for the subject's own, and throw if it wants another.
      if (hasOwn(state, subject) || call.flag('defaultToGlobal')) return inForce(state, subject);
      throw new RegistryError(missing, `Subject '${subject}' has no ${name} of its own`);
    }

    async function write(call: Call): Promise<object> {
      const subject = isGlobal(call) ? GLOBAL : call.subjectFor();
      const given = await registry.thread.call('readSettingsBody', await call.body());
      const set = Object.fromEntries(keys.flatMap((key) => (given[key] === undefined ? [] : [[key, given[key]]])));
      if (Object.keys(set).length === 0) {
        const code = name === 'mode' ? REGISTRY_ERROR.invalidMode : REGISTRY_ERROR.invalidLevel;
        throw new RegistryError(code, `The request needs the field "${keys.join('" or "')}"`);
      }
      await registry.current();
      await registry.change({ kind: 'configure', subject, set, unset: [], isForced: call.flag('force') }, call.caller, {
        subject,
        set,
      });
      return set;
    }

    async function remove(call: Call): Promise<object> {
      if (isGlobal(call)) call.need(CLUSTER.alter);
      const subject = isGlobal(call) ? GLOBAL : call.subjectFor(TOPIC.alterConfigs);
      const state = await registry.current();
      if (!hasOwn(state, subject))
        throw new RegistryError(REGISTRY_ERROR.noSubject, `Subject '${subject}' has no ${name} of its own`);
      await registry.change({ kind: 'configure', subject, set: {}, unset: keys, isForced: false }, call.caller, {
        subject,
        unset: keys,
      });
      return inForce(state, subject);
    }

    return [`/${name}`, `/${name}/:subject`].flatMap((path): Route[] => [
      [`GET ${path}`, read],
      [`PUT ${path}`, write],
      [`DELETE ${path}`, remove],
    ]);
  });
}
