import { useState } from 'preact/hooks';
import type { Word } from '../../../std/command-text.ts';
import { sizeText } from '../../../std/size-text.ts';
import { configText, storedValue, typedValue } from '../../config-texts.ts';
import { duration, readersText, recordsText, short } from '../../format.ts';
import { type AnswerOf, call, type InputOf, useAnswer } from '../api.ts';
import { Command } from '../parts/command.tsx';
import { Dialog, Effects } from '../parts/dialog.tsx';
import { Check, Choice, Field, Refusal } from '../parts/form.tsx';
import { About } from '../parts/marks.tsx';
import { toast } from '../parts/toast.tsx';
import { moment } from '../time.ts';
import { RETENTIONS } from './create-topic.tsx';

type Setting = AnswerOf<'settings'>[number];
type Change = InputOf<'planSetting'>;
type Loss = NonNullable<AnswerOf<'planSetting'>['loss']>;

interface Props {
  topic: string;
  sizeBytes: number | undefined;
  setting: Setting;
}

/** Configs that can delete records, so changes to them cannot be undone. */
const DELETES = /retention|^cleanup\.policy$|^remote\./;

/** Kafka's documentation has markup in it. */
export const meaningOf = ({ documentation }: Setting): string =>
  (documentation ?? '').replace(/<\/?[a-z][^>]*>|`/g, '');

export function ChangeSetting({ topic, sizeBytes, setting }: Props) {
  const { name, source } = setting;
  const [typed, setTyped] = useState(typedValue(name, setting.value ?? ''));
  const [isReset, setIsReset] = useState(false);
  const [failures, setFailures] = useState(0);
  const { value, error: typingError } = isReset ? { value: null, error: undefined } : storedValue(name, typed);
  const change = value === undefined ? undefined : { topic, name, value };
  const { answer: plan, error } = useAnswer('planSetting', change, failures);
  const loss = plan?.loss?.records ? plan.loss : undefined;
  const mayCompact = name === 'cleanup.policy' && (value?.includes('compact') ?? true);
  const mayDelete = plan?.loss ? loss !== undefined || mayCompact : DELETES.test(name);
  async function submit(): Promise<void> {
    const changing = call('changeSetting', { ...change!, seen: plan!.seen });
    changing.catch(() => setFailures(failures + 1));
    const earlier = { topic, name, value: source === 'topic' ? plan!.seen.before : null };
    toast(await changing, mayDelete ? undefined : () => changeWithoutLoss(earlier));
  }
  return (
    <Dialog
      title={
        <>
          Change <code>{name}</code> of <code>{topic}</code>
        </>
      }
      isRisky={plan !== undefined && mayDelete}
      confirm={loss ? `Let ${countText(loss)} expire` : 'Change the setting'}
      submit={plan && submit}
    >
      {/* A disabled default button keeps Enter in a field from deleting records. */}
      {mayDelete && <button type="submit" disabled hidden />}
      <p class="note">{meaningOf(setting)}</p>
      <div class="fields">
        {!isReset && name === 'retention.ms' && (
          <Choice
            label="Retention"
            value={typed}
            set={setTyped}
            of={RETENTIONS.map(([ms, text]) => [typedValue(name, ms), text])}
          />
        )}
        {!isReset && <Field label="Value" value={typed} set={setTyped} />}
        {source === 'topic' && <Check label="Use the cluster's default" isOn={isReset} set={setIsReset} />}
        {plan?.unknownLoss && (
          <p class="partial">Any number of records may expire. They cannot be counted: {plan.unknownLoss}</p>
        )}
        {plan && !loss && mayDelete && (
          <p>Records that the new value does not retain are permanently deleted, a segment at a time.</p>
        )}
      </div>
      <Refusal text={typingError ?? error} />
      {plan && change && (
        <Effects
          of={{
            'Until now': configText(name, plan.seen.before),
            'From now on': change.value === null ? "the cluster's default" : configText(name, change.value),
            ...(loss && effectsOf(loss, sizeBytes)),
          }}
        />
      )}
      {loss && (
        <p class="note">
          {loss.atOnce < loss.records &&
            `Brokers delete whole segments. An expired record stays readable until all of its segment has expired, which can take ${duration(loss.segmentMs)} more (segment.ms). To delete records at once, empty the topic or use flotilla topics trim. `}
          {loss.isExported && 'Records stay until they are exported, and their rows stay in the table. '}
          {loss.hasDelays && 'A delayed job that has not run stays, and so do the records after it. '}
          Deleted records do not come back. A backup keeps its copies for backup.keep.deleted.ms.
        </p>
      )}
      {change && <Command words={commandOf(change)} />}
    </Dialog>
  );
}

async function changeWithoutLoss(change: Change): Promise<string> {
  const { seen } = await call('planSetting', change);
  return call('changeSetting', { ...change, seen: { ...seen, mayExpire: false } });
}

function countText(loss: Loss): string {
  return loss.isEstimate ? `about ${recordsText({ ...loss, isExact: true })}` : recordsText(loss);
}

function effectsOf(loss: Loss, sizeBytes: number | undefined) {
  const { records, isEstimate, isExact, atOnce } = loss;
  const precision = isEstimate ? 'about ' : isExact ? '' : 'up to ';
  return {
    [`Expired (${isEstimate ? 'beyond the size' : `older than ${moment(loss.cutMs)}`})`]: `${precision}${short(records)} of ${recordsText(loss.total)}`,
    'Deleted at the next retention check': atOnce === records ? 'all of them' : `${short(atOnce)} for certain`,
    'Freed per replica, once all are deleted': sizeBytes ? (
      <About>{sizeText(sizeBytes * loss.share)}</About>
    ) : (
      'unknown'
    ),
    'Groups that have not read them': readersText(loss.unreadBy),
  };
}

function commandOf({ topic, name, value }: Change): Word[] {
  if (value === null) return ['configs', 'reset', name, '--topic', topic];
  return ['topics', 'alter', { operand: topic }, `${name}=${typedValue(name, value) || '[]'}`];
}
