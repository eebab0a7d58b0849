/** The proxies that brokers are verified behind, configured as docs/deployment.md says. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** A proxy listens on `front` for the broker whose Raft port is `back`. */
export interface Route {
  readonly front: number;
  readonly back: number;
}

export interface ProxyKind {
  readonly name: string;
  readonly program: string;
  /** It forwards TCP, so the brokers can use mutual TLS. */
  readonly passesTls?: true;
  /** Writes the configuration into `directory` and returns the program's arguments. */
  configure(directory: string, routes: readonly Route[]): string[];
}

function write(directory: string, name: string, text: string): string {
  writeFileSync(join(directory, name), `${text}\n`);
  return join(directory, name);
}

function configureTraefik(directory: string, routes: readonly Route[]): string[] {
  const each = (value: (route: Route, name: string) => object): object =>
    Object.fromEntries(routes.map((route) => [`raft${route.front}`, value(route, `raft${route.front}`)]));
  const http = {
    routers: each((_, name) => ({ entryPoints: [name], rule: 'PathPrefix(`/`)', service: name })),
    services: each(({ back }) => ({ loadBalancer: { servers: [{ url: `h2c://127.0.0.1:${back}` }] } })),
  };
  const settings = {
    global: { checkNewVersion: false, sendAnonymousUsage: false },
    entryPoints: each(({ front }) => ({
      address: `127.0.0.1:${front}`,
      transport: { respondingTimeouts: { readTimeout: '0s' } },
    })),
    providers: { file: { filename: write(directory, 'routes.yaml', JSON.stringify({ http })) } },
  };
  return [`--configFile=${write(directory, 'traefik.yaml', JSON.stringify(settings))}`];
}

function configureHaproxy(mode: 'http' | 'tcp'): ProxyKind['configure'] {
  const protocol = mode === 'http' ? ' proto h2' : '';
  return (directory, routes) => {
    const listeners = routes.map(
      ({ front, back }) => `
listen raft${front}
  bind 127.0.0.1:${front}${protocol}
  server broker 127.0.0.1:${back}${protocol}`,
    );
    const text = `
global
  maxconn 500
defaults
  mode ${mode}
  retries 0
  timeout connect 1s
  timeout client 24d
  timeout server 24d
${listeners.join('')}`;
    return ['-db', '-f', write(directory, 'haproxy.cfg', text)];
  };
}

function configureNginx(directory: string, routes: readonly Route[]): string[] {
  const servers = routes.map(
    ({ front, back }) => `server { listen 127.0.0.1:${front} http2; location / { grpc_pass 127.0.0.1:${back}; } }`,
  );
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${directory};`);
  const text = `
daemon off;
master_process off;
pid ${directory}/nginx.pid;
events {}
http {
  access_log off;
  ${paths.join('\n  ')}
  client_max_body_size 0;
  client_body_timeout 24d;
  grpc_read_timeout 24d;
  ${servers.join('\n  ')}
}`;
  return ['-e', 'stderr', '-c', write(directory, 'nginx.conf', text)];
}

export const PROXY_KINDS: readonly ProxyKind[] = [
  { name: 'Traefik', program: 'traefik', configure: configureTraefik },
  { name: 'HAProxy', program: 'haproxy', configure: configureHaproxy('http') },
  {
    name: 'HAProxy in TCP mode, with mutual TLS',
    program: 'haproxy',
    passesTls: true,
    configure: configureHaproxy('tcp'),
  },
  { name: 'nginx', program: 'nginx', configure: configureNginx },
];
