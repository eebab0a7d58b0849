export const FETCH_PROPERTIES = {};
