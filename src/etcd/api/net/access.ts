/**
 * Determines the rights of a program (W14, P5). Over TLS, its certificate identifies a client of the cluster, and the
 * program has that client's rights. On a loopback address, every program on the machine has the rights of the node's
 * own client.
 */
import type { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import type { Access as AccessTo, Role } from '../../../base/role.ts';
import { mayCompact, mayTouch, touchesAll } from '../../machine/permission.ts';
import { etcdError } from '../errors.ts';
import { namedBy } from './named.ts';

/** Returns the current role of a certificate's owner; null if it has none. */
export type RoleOf = (certificate: X509Certificate) => Role | null;

export interface AccessDeps {
  /** Returns the current role of the node's own client. */
  readonly ownRole: () => Role | null;
  /** Null if the server has no TLS listener. */
  readonly roleOf: RoleOf | null;
  readonly mayUseLease: (
    wanted: { readonly role: string; readonly access: AccessTo },
    lease: bigint,
  ) => Promise<boolean>;
}

/** Undefined for a plaintext connection, and null for a TLS connection without a client certificate. */
type Shown = X509Certificate | null | undefined;

interface Entered {
  readonly shown: Shown;
  readonly role: Role | null;
}

export class Access {
  readonly #deps: AccessDeps;
  readonly #entered = new Map<Socket, Entered>();

  constructor(deps: AccessDeps) {
    this.#deps = deps;
  }

  #present(shown: Shown): Role | null {
    const { roleOf, ownRole } = this.#deps;
    if (shown === undefined) return ownRole();
    return shown === null ? null : (roleOf?.(shown) ?? null);
  }

  /** Registers a connection, and returns its role; null if it has none. */
  enter(socket: Socket): Role | null {
    const isSecure = socket instanceof TLSSocket;
    const shown = isSecure ? (socket.getPeerX509Certificate() ?? null) : undefined;
    const role = this.#present(shown);
    this.#entered.set(socket, { shown, role });
    socket.once('close', () => this.#entered.delete(socket));
    return role;
  }

  /** Ends the connections of clients that were removed or have another role, and with them their watches. */
  recheck(): void {
    for (const [socket, { shown, role }] of this.#entered)
      if (this.#present(shown) !== role) socket.destroy();
  }

  /** Returns the role of the program at the other end. @throws EtcdError if it has none */
  roleOf(socket: Socket): Role {
    const entered = this.#entered.get(socket);
    const role = entered === undefined ? null : this.#present(entered.shown);
    if (role === null) throw etcdError('forbidden');
    return role;
  }

  /** Checks the rights for a request, and for each further request of a stream. @throws EtcdError */
  async check(socket: Socket, method: string, request: object): Promise<void> {
    const role = this.roleOf(socket);
    if (role === 'writer' || role === 'admin') return;
    if (method === 'etcdserverpb.KV.Compact' && mayCompact(role)) return;
    const { keys, leases } = namedBy(method, request);
    if (!mayTouch(role, keys)) throw etcdError('forbidden');
    if (leases === undefined || mayTouch(role, [touchesAll(leases.access)])) return;
    const wanted = { role, access: leases.access };
    for (const lease of leases.ids)
      if (!(await this.#deps.mayUseLease(wanted, lease))) throw etcdError('forbidden');
  }
}
