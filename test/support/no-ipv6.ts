import { isIPv6, Server, type ListenOptions } from 'node:net';
import process from 'node:process';
import { onTestFinished, vi } from 'vitest';

/** Until the test ends, servers fail on IPv6 addresses as they do on a kernel without IPv6. */
export function disableIpv6(): void {
  const listen = Reflect.get(Server.prototype, 'listen') as (options: ListenOptions) => Server;
  const spy = vi.spyOn(Server.prototype, 'listen').mockImplementation(function (
    this: Server,
    options: ListenOptions,
  ) {
    if (!isIPv6(options.host ?? '')) return listen.call(this, options);
    const error = Object.assign(new Error('listen EAFNOSUPPORT'), { code: 'EAFNOSUPPORT' });
    process.nextTick(() => this.emit('error', error));
    return this;
  });
  onTestFinished(() => spy.mockRestore());
}
