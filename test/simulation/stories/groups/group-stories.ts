export const GROUP_STORIES = {};
