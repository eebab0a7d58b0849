import { Inject, Injectable } from '@nestjs/common';
import { MailQueue } from './mail.module.js';

@Injectable()
export class SignupService {
  constructor(@Inject(MailQueue) private readonly mails: MailQueue) {}

  async signUp(to: string): Promise<void> {
    await this.mails.add({ data: { to, subject: 'Welcome' } });
  }
}
