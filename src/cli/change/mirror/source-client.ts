import type { Endpoint, KafkaClient } from '../../../client/kafka-client.ts';
import { readBootstrapServers } from '../../client-properties.ts';
import { type ConnectionOptions, createClient, parseEndpoints } from '../../connection-options.ts';

export interface SourceOptions extends ConnectionOptions {
  readonly from?: readonly Endpoint[];
  readonly fromConfig?: string;
}

/** Credentials go only to servers that the user has named, and never to those that `stored` finds in the target. */
export async function sourceServers(
  { from, fromConfig }: SourceOptions,
  stored?: () => Promise<string | undefined>,
): Promise<readonly Endpoint[]> {
  const named = from ?? (fromConfig === undefined ? undefined : readBootstrapServers(fromConfig, parseEndpoints));
  if (named !== undefined) return named;
  const servers = fromConfig === undefined ? await stored?.() : undefined;
  if (servers) return parseEndpoints(servers);
  throw new Error('Name the source with --from HOST:PORT, or with bootstrap.servers in the file of --from-config');
}

export async function withSource<T>(
  { fromConfig, timeout }: SourceOptions,
  servers: readonly Endpoint[],
  use: (source: KafkaClient) => Promise<T>,
): Promise<T> {
  const source = createClient({ bootstrapServer: servers, timeout, commandConfig: fromConfig });
  try {
    await source.metadata([]).catch((error: Error) => {
      const { code = '' } = (error.cause ?? error) as NodeJS.ErrnoException;
      const needsConfig = fromConfig === undefined && !['ECONNREFUSED', 'ENOTFOUND'].includes(code);
      throw new Error(
        `On the source: ${error.message}${needsConfig ? '. If it requires TLS or SASL, pass --from and --from-config FILE' : ''}`,
      );
    });
    return await use(source);
  } finally {
    source.close();
  }
}
