import { delayedRecompression } from './delayed-recompression.ts';
import { switchedCodecs } from './switched-codecs.ts';

export const CONFIG_STORIES = { delayedRecompression, switchedCodecs };
