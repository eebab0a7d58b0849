/** The supported values of `sasl.enabled.mechanisms`. */
export const MECHANISMS = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512', 'OAUTHBEARER'] as const;
export type MechanismName = (typeof MECHANISMS)[number];
