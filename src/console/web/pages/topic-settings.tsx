import { useState } from 'preact/hooks';
import { sizeText } from '../../../std/size-text.ts';
import { duration, listed, recordsText, short } from '../../format.ts';
import { type AnswerOf, call, useAnswer } from '../api.ts';
import { Command } from '../parts/command.tsx';
import { ChangeButton, Dialog, Effects } from '../parts/dialog.tsx';
import { Choice, Field, Refusal } from '../parts/form.tsx';
import { Section } from '../parts/layout.tsx';
import { About } from '../parts/marks.tsx';
import { Table } from '../parts/table.tsx';
import { toast } from '../parts/toast.tsx';
import { moment } from '../time.ts';
import { RETENTIONS } from './create-topic.tsx';
import { RecordCount } from './record-count.tsx';

type Setting = AnswerOf<'settings'>[number];

interface Props {
  topic: string;
  offsets: number;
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
/** Configs that can delete records, so changes to them cannot be undone. */
const DELETES = /retention|^cleanup\.policy$|^remote\./;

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
            { title: 'Value', cell: valueCell },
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

/** Kafka's documentation has markup in it. */
const meaningOf = ({ documentation }: Setting): string => (documentation ?? '').replace(/<\/?[a-z][^>]*>|`/g, '');

function valueCell({ name, value, isSensitive }: Setting) {
  const unit = name.endsWith('.ms') ? duration : name.endsWith('.bytes') ? sizeText : undefined;
  if (unit === undefined || !value || value === '0') return isSensitive ? 'hidden' : value;
  const amount = Number(value);
  if (amount < -1) return value;
  return (
    <>
      {amount < 0 || amount >= Number.MAX_SAFE_INTEGER ? 'no limit' : unit(amount)} <small>{value}</small>
    </>
  );
}

function ChangeSetting({ topic, offsets, sizeBytes, setting }: Props & { setting: Setting }) {
  const { name } = setting;
  const [typed, setTyped] = useState(setting.value ?? '');
  const value = typed.trim() || null;
  const { answer: plan, error } = useAnswer('planSetting', { topic, name, value });
  const loss = plan?.loss;
  const mayDelete = loss ? loss.records > 0 : DELETES.test(name);
  async function submit(): Promise<void> {
    const undo = () => call('changeSetting', { topic, name, value: setting.source === 'topic' ? setting.value : null });
    toast(await call('changeSetting', { topic, name, value }), mayDelete ? undefined : undo);
  }
  return (
    <Dialog
      title={
        <>
          Change <code>{name}</code> of <code>{topic}</code>
        </>
      }
      isRisky={plan !== undefined && mayDelete}
      confirm={loss?.records ? `Let ${recordsText(loss)} expire` : 'Change the setting'}
      submit={plan && submit}
    >
      {/* A disabled default button keeps Enter in a field from deleting records. */}
      {mayDelete && <button type="submit" disabled hidden />}
      <p class="note">{meaningOf(setting)}</p>
      <div class="fields">
        {name === 'retention.ms' && <Choice label="Retention" value={typed} set={setTyped} of={RETENTIONS} />}
        <Field label="Value; empty for the cluster default" value={typed} set={setTyped} />
        {plan && !loss && mayDelete && (
          <p>Records that the new value does not retain are permanently deleted, a segment at a time.</p>
        )}
      </div>
      <Refusal text={error} />
      {loss && mayDelete && (
        <Effects
          of={{
            [`Expired (older than ${moment(loss.cutMs)})`]: (
              <>
                {!loss.isExact && 'up to '}
                {short(loss.records)} of <RecordCount topic={topic} offsets={offsets} />
              </>
            ),
            'Deleted at the next retention check':
              loss.atOnce === loss.records ? 'all of them' : `${short(loss.atOnce)} for certain`,
            'Freed per replica, once all are deleted': sizeBytes ? (
              <About>{sizeText(sizeBytes * loss.share)}</About>
            ) : (
              'unknown'
            ),
            'Groups that have not read them': listed(loss.unreadBy) || 'none',
          }}
        />
      )}
      {loss && mayDelete && (
        <p class="note">
          {loss.atOnce < loss.records &&
            `Brokers delete whole segments. An expired record stays readable until all of its segment has expired, which can take ${duration(loss.segmentMs)} more (segment.ms). To delete records at once, empty the topic or use flotilla topics trim. `}
          {loss.isExported && 'Records stay until they are exported, and their rows stay in the table. '}
          {loss.hasDelays && 'A delayed job that has not run stays, and so do the records after it. '}
          Deleted records do not come back. A backup keeps its copies for backup.keep.deleted.ms.
        </p>
      )}
      <Command words={['topics', 'alter', { operand: topic }, `${name}=${value ?? ''}`]} />
    </Dialog>
  );
}
