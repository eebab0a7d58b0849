import { committedInRack } from './committed-in-rack.ts';
import { laggingRack } from './lagging-rack.ts';
import { quietSessions } from './quiet-sessions.ts';
import { strandedConsumers } from './stranded-consumers.ts';

export const FETCH_STORIES = { quietSessions, laggingRack, strandedConsumers, committedInRack };
