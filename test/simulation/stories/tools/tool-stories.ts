export const TOOL_STORIES = {};
