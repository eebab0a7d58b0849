/** Ends the background work of an intake whose term is over. */
export class IntakeEndedError extends Error {}
