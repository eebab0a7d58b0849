import { useState } from 'preact/hooks';
import { whole } from '../../format.ts';
import { call, type InputOf, useAnswer } from '../api.ts';
import { Dialog } from '../parts/dialog.tsx';
import { Choice, Refusal } from '../parts/form.tsx';
import { toast } from '../parts/toast.tsx';
import { PartitionChoice } from './partition-choice.tsx';

interface Props {
  source: InputOf<'resendRecord'>['source'];
  /** Set if the record is not known to be committed. */
  warning: string | undefined;
}

export function ResendRecord({ source, warning }: Props) {
  const [chosen, setTo] = useState<{ topic: string; partition?: number | undefined }>();
  const { answer: topics, error } = useAnswer('destinations', {});
  const { answer: record, error: readError } = useAnswer('record', { ...source, isWhole: false });
  const origin = topics?.find(({ name }) => name === record?.deadLetterOf && name !== source.topic)?.name;
  const to = chosen ?? { topic: origin ?? source.topic };
  const isRetry = to.topic === origin;
  return (
    <Dialog
      title={
        <>
          Send offset {whole(source.offset)} of{' '}
          <code>
            {source.topic}-{source.partition}
          </code>{' '}
          again
        </>
      }
      confirm={isRetry ? 'Run the job again' : 'Send a copy'}
      submit={topics && record && (() => call('resendRecord', { source, ...to }).then(toast))}
    >
      {isRetry ? (
        <p>
          This is a dead letter from <code>{origin}</code>. Its job is retried in its own group. Only if the job is
          gone, or on Kafka, is a copy appended, which all groups of the topic get.
        </p>
      ) : (
        <p>
          The copy has the same key, value and headers, and the current time. The original stays. This cannot be undone.
        </p>
      )}
      <div class="fields">
        {warning && <p class="partial">{warning} All consumers will get the copy.</p>}
        <Choice
          label="To topic"
          value={to.topic}
          set={(topic) => setTo({ topic })}
          of={topics?.map(({ name }) => [name, name]) ?? []}
        />
        {!isRetry && (
          <PartitionChoice
            count={topics?.find(({ name }) => name === to.topic)?.partitions ?? 0}
            value={to.partition}
            set={(partition) => setTo({ ...to, partition })}
          />
        )}
      </div>
      <Refusal text={error ?? readError} />
    </Dialog>
  );
}
