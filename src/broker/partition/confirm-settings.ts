/**
 * Calls back with true if the topic's current settings are confirmed by the controller and this broker still leads in
 * the same term. Required before deleting records, because a leader cut off from the controller has stale configs.
 */
export type ConfirmSettings = (done: (isConfirmed: boolean) => void) => void;
