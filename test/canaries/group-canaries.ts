import type { Canary } from './canaries.ts';

export const GROUP_CANARIES: readonly Canary[] = [];
