/** Kafka's rules for the settings of tiered topics, with Kafka's messages. */
import type { TopicSettings } from './topic-settings.ts';

type Settings = Pick<TopicSettings, 'retentionMs' | 'retentionBytes' | 'remoteStorage'>;

/** Why a topic cannot change to these settings; undefined if it can. `before` is undefined for a new topic. */
export function remoteStorageFlaw(settings: Settings, before: Settings | undefined): string | undefined {
  const { isEnabled, isCopyDisabled, isDeletedOnDisable } = settings.remoteStorage;
  if (isEnabled) return localRetentionFlaw(settings) ?? (isCopyDisabled ? copyDisabledFlaw(settings) : undefined);
  if (before?.remoteStorage.isEnabled !== true || isDeletedOnDisable) return undefined;
  return 'It is invalid to disable remote storage without deleting remote data. If you want to keep the remote data and turn to read only, please set `remote.storage.enable=true,remote.log.copy.disable=true`. If you want to disable remote storage and delete all remote data, please set `remote.storage.enable=false,remote.log.delete.on.disable=true`.';
}

/** Whether brokers eventually delete their local copies of uploaded records. */
export function deletesLocalCopies({ remoteStorage }: Pick<Settings, 'remoteStorage'>): boolean {
  const { isEnabled, isCopyDisabled, localRetentionMs, localRetentionBytes } = remoteStorage;
  return isEnabled && !isCopyDisabled && (localRetentionMs >= 0 || localRetentionBytes >= 0);
}

/** Local retention must not exceed total retention. */
export function localRetentionFlaw(settings: Settings): string | undefined {
  for (const { name, all, local } of retentions(settings)) {
    if (all === -1 || local === -2) continue;
    const invalid = `Invalid value ${local} for configuration local.${name}`;
    if (local === -1) return `${invalid}: Value must not be -1 as ${name} value is set as ${all}.`;
    if (local > all) return `${invalid}: Value must not be more than ${name} property value: ${all}`;
  }
  return undefined;
}

function copyDisabledFlaw(settings: Settings): string | undefined {
  const different = retentions(settings).find(({ all, local }) => local !== -2 && local !== all);
  if (different === undefined) return undefined;
  const { name } = different;
  return `When \`remote.log.copy.disable\` is set to true, the \`local.${name}\` and \`${name}\` must be set to the identical value because there will be no more logs copied to the remote storage.`;
}

function retentions({ retentionMs, retentionBytes, remoteStorage }: Settings) {
  return [
    { name: 'retention.bytes', all: retentionBytes, local: remoteStorage.localRetentionBytes },
    { name: 'retention.ms', all: retentionMs, local: remoteStorage.localRetentionMs },
  ];
}
