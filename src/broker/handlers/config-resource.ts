/** The supported config resource types, with Kafka's codes. */
export const CONFIG_RESOURCE = { topic: 2, broker: 4 } as const;
