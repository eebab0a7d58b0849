/** The full table in `kafka-protocol` would make every application load the schemas of all APIs. */
export const ApiKey = { Metadata: 3, SaslHandshake: 17, ApiVersions: 18 } as const;
