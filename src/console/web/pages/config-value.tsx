import { configText } from '../../config-texts.ts';
import { Name } from '../parts/marks.tsx';

/** A duration or a size with its unit, beside the number that the brokers store. */
export function ConfigValue({ name, value }: { name: string; value: string | null }) {
  const text = configText(name, value);
  if (!value || text === value) return <Name text={value ?? ''} />;
  return (
    <>
      {text} <small>{value}</small>
    </>
  );
}
