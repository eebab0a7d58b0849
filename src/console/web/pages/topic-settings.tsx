import { useState } from 'preact/hooks';
import { useAnswer } from '../api.ts';
import { ChangeButton } from '../parts/dialog.tsx';
import { Refusal } from '../parts/form.tsx';
import { Section } from '../parts/layout.tsx';
import { Table } from '../parts/table.tsx';
import { ChangeSetting, meaningOf } from './change-setting.tsx';
import { ConfigValue } from './config-value.tsx';

interface Props {
  topic: string;
  sizeBytes: number | undefined;
}

const USUAL = ['cleanup.policy', 'max.message.bytes', 'min.insync.replicas', 'retention.bytes', 'retention.ms'];
const ORIGINS = {
  topic: 'this topic',
  group: 'the group',
  broker: 'the broker',
  cluster: 'the cluster',
  file: "broker's file",
  default: 'default',
};

export function TopicSettings({ version, ...topic }: Props & { version: number }) {
  const { answer: settings = [], error } = useAnswer('settings', { topic: topic.topic }, version);
  const [showsAll, setShowsAll] = useState(false);
  const toggle = (
    <button type="button" class="l" onClick={() => setShowsAll(!showsAll)}>
      {showsAll ? 'Show fewer' : 'Show all'}
    </button>
  );
  return (
    <div id="settings" tabIndex={-1}>
      <Section title="Settings" aside={toggle}>
        <Refusal text={error} />
        <Table
          rows={settings.filter(({ name, source }) => showsAll || source === 'topic' || USUAL.includes(name))}
          keyOf={({ name }) => name}
          columns={[
            { title: 'Setting', cell: ({ name }) => <code>{name}</code> },
            { title: 'Value', cell: (setting) => (setting.isSensitive ? 'hidden' : <ConfigValue {...setting} />) },
            {
              title: 'From',
              class: 'm',
              width: 100,
              cell: ({ source }) => (source === 'topic' ? <b>{ORIGINS.topic}</b> : ORIGINS[source]),
            },
            {
              title: 'Meaning',
              class: 'w sub',
              width: 440,
              cell: (setting) => meaningOf(setting).split(/(?<=\.) /)[0],
            },
            {
              title: '',
              class: 'r',
              width: 64,
              cell: (setting) =>
                !setting.isReadOnly && (
                  <ChangeButton
                    class="l"
                    aria-label={`Change ${setting.name}`}
                    opens={<ChangeSetting {...topic} setting={setting} />}
                  >
                    Change…
                  </ChangeButton>
                ),
            },
          ]}
        />
      </Section>
    </div>
  );
}
