import { useState } from 'preact/hooks';
import { counted } from '../../format.ts';
import { call, useAnswer } from '../api.ts';
import { Dialog } from '../parts/dialog.tsx';
import { Check, type Submit } from '../parts/form.tsx';
import { toast } from '../parts/toast.tsx';
import { PartitionChoice } from './partition-choice.tsx';

const PLAIN = { spellcheck: false, autocomplete: 'off' };

export function WriteRecord({ topic, partitions, readers }: { topic: string; partitions: number; readers: number }) {
  const [partition, setPartition] = useState<number>();
  const [isTombstone, setTombstone] = useState(false);
  const [headerIds, setHeaderIds] = useState<readonly number[]>([]);
  const { answer: schemas } = useAnswer('topicSchemas', { topic });
  const [isEncoded, setEncoded] = useState(true);
  const subjects = Object.entries(schemas ?? {}).map(([part, version]) => `version ${version} of ${topic}-${part}`);
  const submit: Submit = async ({ key = '', value = '', ...fields }) => {
    const headers = headerIds.map((id) => ({ name: fields[`name${id}`]!, value: fields[`value${id}`]! }));
    const versions = isEncoded ? (schemas ?? (await call('topicSchemas', { topic }))) : undefined;
    toast(await call('writeRecord', { topic, partition, key, value: isTombstone ? null : value, headers, versions }));
  };
  return (
    <Dialog
      title={
        <>
          Write a record to <code>{topic}</code>
        </>
      }
      confirm={isTombstone ? 'Write a tombstone' : 'Write'}
      submit={submit}
    >
      <p>{readers > 0 && `${counted(readers, 'group')} will read it. `}This cannot be undone.</p>
      <div class="fields">
        <label class="f">
          Key
          <input name="key" placeholder={isTombstone ? '' : 'none'} required={isTombstone} {...PLAIN} />
        </label>
        <label class="f">
          Value
          <textarea name="value" rows={5} required disabled={isTombstone} spellcheck={false} />
        </label>
        {subjects.length > 0 && (
          <Check label={`Encode the JSON with ${subjects.join(' and ')}`} isOn={isEncoded} set={setEncoded} />
        )}
        <Check label="Tombstone, which deletes the key from a compacted topic" isOn={isTombstone} set={setTombstone} />
        <PartitionChoice count={partitions} value={partition} set={setPartition} />
        {headerIds.map((id, i) => (
          <div key={id} class="pair">
            <input name={`name${id}`} aria-label={`Name of header ${i + 1}`} placeholder="Name" required {...PLAIN} />
            <input name={`value${id}`} aria-label={`Text of header ${i + 1}`} placeholder="Value" {...PLAIN} />
            <button type="button" class="l" onClick={() => setHeaderIds(headerIds.toSpliced(i, 1))}>
              Remove
            </button>
          </div>
        ))}
        <p>
          <button type="button" class="l" onClick={() => setHeaderIds([...headerIds, (headerIds.at(-1) ?? 0) + 1])}>
            Add a header
          </button>
        </p>
      </div>
    </Dialog>
  );
}
