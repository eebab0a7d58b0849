import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { test } from 'node:test';
import { Test } from '@nestjs/testing';
import { openQueue } from 'flotilla/queue';
import { startBroker } from 'flotilla/testing';
import { type Mail, Mailer, MailModule, type MailQueue } from './mail.module.js';
import { SignupService } from './signup.service.js';

// @ts-expect-error A mail needs a subject.
void ((queue: MailQueue) => queue.add({ data: { to: 'ada@example.com' } }));

test('the worker starts with the application, and a shutdown finishes its job', { timeout: 60_000 }, async () => {
  await using cluster = await startBroker();
  const { brokers } = cluster;
  const events = new EventEmitter();
  const app = await Test.createTestingModule({
    imports: [MailModule.register({ brokers })],
    providers: [SignupService, { provide: 'shutdown', useValue: { onModuleDestroy: () => events.emit('shutdown') } }],
  })
    .overrideProvider(Mailer)
    .useValue({
      async send(mail: Mail) {
        events.emit('sending', mail);
        await once(events, 'shutdown');
        // The queue stays open until the job has ended.
        for (const to of ['bob@example.com', 'eve@example.com']) await app.get(SignupService).signUp(to);
      },
    })
    .compile();
  await app.init();

  const sending = once(events, 'sending');
  await app.get(SignupService).signUp('ada@example.com');
  const [mail] = await sending;
  await app.close();

  assert.deepEqual(mail, { to: 'ada@example.com', subject: 'Welcome' });
  await using queue = await openQueue({ brokers, topic: 'emails' });
  const { waiting, running, retrying } = await queue.counts('mailer');
  assert.deepEqual({ waiting, running, retrying }, { waiting: 2, running: 0, retrying: 0 });
  await assert.rejects(app.get(SignupService).signUp('late@example.com'), /closed/);
});
