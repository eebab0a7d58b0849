/** Calls a schema registry over HTTP, and returns its JSON, or the code of its error. */
export function registryHttp(url: string, headers: Record<string, string> = {}) {
  async function reply(method: string, path: string, body?: unknown) {
    const text = typeof body === 'string' ? body : JSON.stringify(body);
    const response = await fetch(url + path, { method, headers, ...(body !== undefined && { body: text }) });
    return { status: response.status, json: JSON.parse(await response.text()) };
  }

  async function call(method: string, path: string, body?: unknown) {
    const { status, json } = await reply(method, path, body);
    return status === 200 ? json : { error: json.error_code };
  }

  const register = (subject: string, schema: unknown, more: object = {}) =>
    call('POST', `/subjects/${encodeURIComponent(subject)}/versions`, {
      schema: typeof schema === 'string' ? schema : JSON.stringify(schema),
      ...more,
    });

  return { reply, call, register, get: (path: string) => call('GET', path) };
}
