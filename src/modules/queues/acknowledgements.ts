import type { ValuedRange } from '../../broker/partition/shares/offset-ranges.ts';
import {
  ACKNOWLEDGE_TYPE,
  type AcknowledgementBatch,
  type Failure,
} from '../../kafka-protocol/messages/share-fetch.ts';

type AcknowledgeType = keyof typeof ACKNOWLEDGE_TYPE;

export interface Acknowledgement extends ValuedRange<AcknowledgeType> {
  readonly failure: Failure;
}

const TYPES = Object.keys(ACKNOWLEDGE_TYPE) as readonly AcknowledgeType[];

/** Returns ascending runs of one type each, or what is wrong with the batches. */
export function parseAcknowledgements(
  batches: readonly AcknowledgementBatch[],
  mayRenew: boolean,
): Acknowledgement[] | string {
  const runs: { from: number; to: number; value: AcknowledgeType; failure: Failure }[] = [];
  for (const { firstOffset, lastOffset, acknowledgeTypes: codes, failure } of batches) {
    if (firstOffset < (runs.at(-1)?.to ?? 0) || lastOffset < firstOffset)
      return 'AcknowledgementBatches must ascend without overlap';
    if (codes.length !== 1 && codes.length !== lastOffset - firstOffset + 1)
      return 'AcknowledgeTypes must have one type, or one for each offset';
    for (let at = 0; at < codes.length; at++) {
      const value = TYPES[codes[at]!];
      if (value === undefined) return `AcknowledgeTypes has the unknown type ${codes[at]}`;
      if (value === 'renew' && !mayRenew) return 'A request that renews locks must set IsRenewAck';
      const from = firstOffset + at;
      const to = codes.length === 1 ? lastOffset + 1 : from + 1;
      const last = runs.at(-1);
      if (last?.to === from && last.value === value && last.failure === failure) last.to = to;
      else runs.push({ from, to, value, failure });
    }
  }
  return runs;
}
