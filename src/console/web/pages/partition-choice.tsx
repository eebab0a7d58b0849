import { Choice } from '../parts/form.tsx';

interface Props {
  count: number;
  /** Undefined leaves the choice to the producer. */
  value: number | undefined;
  set(partition: number | undefined): void;
}

export function PartitionChoice({ count, value, set }: Props) {
  const numbers = Array.from({ length: count }, (_, i) => [`${i}`, `${i}`] as const);
  return (
    <Choice
      label="Partition"
      value={`${value ?? ''}`}
      set={(text) => set(text === '' ? undefined : Number(text))}
      of={[['', 'By key, or any without a key'], ...numbers]}
    />
  );
}
