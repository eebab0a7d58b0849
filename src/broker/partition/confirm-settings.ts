/**
 * Calls back with true if the topic's settings at the time of the call still hold in the cluster, and this broker leads
 * in the same term. Whatever deletes records asks first: a leader that cannot reach the controller has old configs.
 */
export type ConfirmSettings = (done: (isConfirmed: boolean) => void) => void;
