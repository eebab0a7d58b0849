import type { Canary } from './canaries.ts';

export const FETCH_CANARIES: readonly Canary[] = [];
