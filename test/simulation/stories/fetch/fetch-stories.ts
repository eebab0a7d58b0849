export const FETCH_STORIES = {};
