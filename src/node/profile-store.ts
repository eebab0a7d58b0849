/** Keeps the command line's named clusters, one JSON file each. Error messages are user-facing. */
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { isJson } from '../std/is-json.ts';
import { readTextFile } from './disk/read-text-file.ts';
import { homeDirectory } from './home-directory.ts';

export interface Profile {
  /** Undefined if the client file names the servers. */
  readonly bootstrapServer?: string | undefined;
  /** An absolute path. Credentials stay in that file. */
  readonly commandConfig?: string | undefined;
}

const FIELDS: readonly string[] = ['bootstrapServer', 'commandConfig'] satisfies (keyof Profile)[];
const NAME = /^\w[\w.-]*$/;

export class ProfileStore {
  readonly #directory: string;

  constructor({ XDG_CONFIG_HOME: config }: NodeJS.ProcessEnv) {
    this.#directory = resolve(config || join(homeDirectory(), '.config'), 'flotilla', 'profiles');
  }

  names(): string[] {
    const files = existsSync(this.#directory) ? readdirSync(this.#directory) : [];
    const names = files.flatMap((file) => /^(.+)\.json$/.exec(file)?.[1] ?? []);
    return names.filter((name) => NAME.test(name)).sort();
  }

  read(name: string): Profile {
    const path = this.#existingPath(name);
    const text = readTextFile(path);
    const fields = Object.entries((isJson(text) && JSON.parse(text)) || {});
    if (fields.length > 0 && fields.every(([field, value]) => FIELDS.includes(field) && typeof value === 'string'))
      return Object.fromEntries(fields);
    throw new Error(`${path} is not a profile. Write it again with flotilla profiles set ${name}`);
  }

  write(name: string, profile: Profile): void {
    const path = this.#path(name);
    mkdirSync(this.#directory, { recursive: true, mode: 0o700 });
    writeFileSync(path, `${JSON.stringify(profile, null, 2)}\n`);
  }

  delete(name: string): void {
    rmSync(this.#existingPath(name));
  }

  #path(name: string): string {
    if (!NAME.test(name)) throw new Error(`"${name}" is not a profile name. Use letters, digits, ".", "_" and "-"`);
    return join(this.#directory, `${name}.json`);
  }

  #existingPath(name: string): string {
    const path = this.#path(name);
    if (existsSync(path)) return path;
    const known = this.names().join(', ');
    const advice = known ? `Profiles: ${known}` : `Create it with flotilla profiles set ${name} -b HOST:PORT`;
    throw new Error(`Profile ${name} does not exist. ${advice}`);
  }
}
