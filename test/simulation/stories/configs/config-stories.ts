import { delayedRecompression } from './delayed-recompression.ts';
import { faultyBatches } from './faulty-batches.ts';
import { switchedCodecs } from './switched-codecs.ts';

export const CONFIG_STORIES = { delayedRecompression, faultyBatches, switchedCodecs };
