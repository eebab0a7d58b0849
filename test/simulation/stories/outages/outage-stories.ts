/** What clients are told while brokers start, stop or lack a majority. */
import { handovers } from './handovers.ts';
import { lastKnownLeaders } from './last-known-leaders.ts';
import { outdatedStart } from './outdated-start.ts';
import { stopDuringBalancing } from './stop-during-balancing.ts';
import { stoppingController } from './stopping-controller.ts';

export const OUTAGE_STORIES = { handovers, lastKnownLeaders, outdatedStart, stopDuringBalancing, stoppingController };
