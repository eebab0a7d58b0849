import {
  type DynamicModule,
  Inject,
  Injectable,
  Logger,
  Module,
  type OnApplicationBootstrap,
  type OnApplicationShutdown,
  type OnModuleDestroy,
} from '@nestjs/common';
import { type ClientOptions, type OpenQueue, openQueue, startWorker, type Worker } from 'flotilla/queue';

export interface Mail {
  to: string;
  subject: string;
}

/** The token and the type share a name: `@Inject(MailQueue) queue: MailQueue`. */
export const MailQueue = Symbol('MailQueue');
export type MailQueue = OpenQueue<Mail>;

const CLIENT_OPTIONS = Symbol('ClientOptions');

@Injectable()
export class Mailer {
  async send({ to, subject }: Mail, _signal: AbortSignal): Promise<void> {
    Logger.log(`Sending "${subject}" to ${to}`, Mailer.name);
  }
}

@Module({})
export class MailModule implements OnApplicationBootstrap, OnModuleDestroy, OnApplicationShutdown {
  static register(client: Omit<ClientOptions, 'topic'>): DynamicModule {
    const options = { ...client, topic: 'emails' };
    return {
      module: MailModule,
      global: true,
      providers: [
        Mailer,
        { provide: CLIENT_OPTIONS, useValue: options },
        { provide: MailQueue, useFactory: () => openQueue<Mail>(options) },
      ],
      exports: [MailQueue],
    };
  }

  private readonly logger = new Logger(MailModule.name);
  private worker?: Worker;

  constructor(
    @Inject(CLIENT_OPTIONS) private readonly options: ClientOptions,
    @Inject(MailQueue) private readonly queue: MailQueue,
    @Inject(Mailer) private readonly mailer: Mailer,
  ) {}

  // By now every provider is initialized, so the handler can use them.
  async onApplicationBootstrap(): Promise<void> {
    this.worker = await startWorker<Mail>(
      {
        ...this.options,
        group: 'mailer',
        concurrency: 20,
        timeoutMs: 60_000,
        onError: (error) => this.logger.error(error.message, error.stack),
      },
      ({ data, signal }) => this.mailer.send(data, signal),
    );
  }

  // This is the first phase of a shutdown.
  async onModuleDestroy(): Promise<void> {
    await this.worker?.stop({ timeoutMs: 25_000 });
  }

  // This is the last phase, so jobs and HTTP requests can add jobs until they end.
  async onApplicationShutdown(): Promise<void> {
    await this.queue.close();
  }
}
