import { describedQuorum } from './described-quorum.ts';
import { forcedAborts } from './forced-aborts.ts';

export const TOOL_STORIES = { describedQuorum, forcedAborts };
