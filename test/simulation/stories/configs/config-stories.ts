export const CONFIG_STORIES = {};
