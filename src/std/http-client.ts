/** Requests to HTTP servers of others. On Node: `src/node/http/node-http-client.ts`. */
export interface HttpClientRequest {
  readonly method: 'GET' | 'HEAD' | 'POST' | 'PUT' | 'DELETE';
  /** `http:` or `https:`. */
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  /** For everything, from the connection to the last byte of the answer. */
  readonly timeoutMs: number;
}

export interface HttpClientReply {
  readonly status: number;
  /** Names in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
}

export interface HttpClient {
  /** Resolves with every status; redirects are not followed. Rejects when no whole answer came: the request may have had its effect. */
  send(request: HttpClientRequest): Promise<HttpClientReply>;
}
