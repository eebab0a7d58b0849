/** What clients are told while brokers start, stop or lack a majority. */
import { stoppingController } from './stopping-controller.ts';

export const OUTAGE_STORIES = { stoppingController };
