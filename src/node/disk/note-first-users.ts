import { writeFileSync } from 'node:fs';

/** In the image, deploy/image/launch passes this file on as sasl.bootstrap.credentials. */
export function noteFirstUsers(credentials: readonly string[]): void {
  writeFileSync('/etc/kafka/first-users', credentials.join(), { mode: 0o600 });
}
