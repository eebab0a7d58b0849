const ALL = ['java', 'librdkafka', 'confluent-js', 'platformatic', 'franz-go'];

export const GROUP_LIBRARIES: readonly string[] = process.env.LIBRARIES?.split(',') ?? ALL;
export const SHARE_LIBRARIES: readonly string[] = ['java', 'librdkafka', 'franz-go'].filter((each) =>
  GROUP_LIBRARIES.includes(each),
);
