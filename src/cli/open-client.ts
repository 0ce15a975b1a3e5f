/** Opens the client of a command. */
import { TangaroaClient } from '../client/client.ts';
import { nodeClientDeps, type NodeClientOptions } from '../network/client-transport.ts';

/** Like `openClient`, but without process warnings: a command prints its own, in the format that its flags ask for. */
export function openCommandClient({ tls, ...options }: NodeClientOptions): TangaroaClient {
  return new TangaroaClient(options, { ...nodeClientDeps(tls), warn: undefined });
}
