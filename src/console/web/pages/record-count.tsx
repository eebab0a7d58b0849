import { recordsText } from '../../format.ts';
import { useAnswer } from '../api.ts';

/** Shows the number of offsets as an upper bound until the topic's records have been counted. */
export function RecordCount({ topic, offsets }: { topic: string; offsets: number }) {
  const { answer = { records: offsets, isExact: false } } = useAnswer('recordCount', { topic });
  return <>{recordsText(answer)}</>;
}
