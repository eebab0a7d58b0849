import type { Canary } from './canaries.ts';

export const CONFIG_CANARIES: readonly Canary[] = [];
