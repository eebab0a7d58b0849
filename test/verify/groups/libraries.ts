const ALL = ['java', 'librdkafka', 'confluent-js', 'platformatic', 'franz-go'];

export const GROUP_LIBRARIES: readonly string[] = process.env.LIBRARIES?.split(',') ?? ALL;
