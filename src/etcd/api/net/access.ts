/**
 * Determines the rights of an etcd caller (W14, P5). Over TLS, the caller's certificate identifies a client in the
 * configuration, whose rights the caller gets. On a loopback address, every local process has the rights of the node's
 * own client.
 */
import type { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { mayWrite, type AccessMode, type Role } from '../../../base/role.ts';
import { peerCertificateOf } from '../../../network/tls/channel.ts';
import { mayCompact, permitsAccesses, accessToAllKeys } from '../../machine/permission.ts';
import type { WaitingEtcdCaller } from '../calls.ts';
import { etcdError } from '../errors.ts';
import { keysAndLeasesOfCall } from './call-resources.ts';

/** Returns the current role of a certificate's owner; null if it has none. */
export type CertificateRoleLookup = (certificate: X509Certificate) => Role | null;

export interface AccessControlDeps {
  readonly ownRole: () => Role | null;
  /** Null if the server has no TLS listener. */
  readonly roleOf: CertificateRoleLookup | null;
  readonly mayUseLease: (
    usage: { readonly role: string; readonly access: AccessMode },
    lease: bigint,
    caller: WaitingEtcdCaller,
  ) => Promise<boolean>;
  /** Rejects unless a quorum answers. */
  readonly confirmQuorum?: () => Promise<unknown>;
  /** Called for each write that the caller's role, or that of the server's own client, does not allow. */
  readonly onDeniedWrite?: (() => void) | undefined;
  /** Called once for each role of the server's own client, when that role is too weak for a caller's write. */
  readonly onOwnDenial?: (role: Role) => void;
}

/** Undefined for a plaintext connection, and null for a TLS connection without a client certificate. */
type PeerCertificate = X509Certificate | null | undefined;

interface ConnectionIdentity {
  readonly certificate: PeerCertificate;
  readonly role: Role | null;
}

function isLinearizableRange(
  method: string,
  request: { readonly serializable?: boolean },
): boolean {
  return method === 'etcdserverpb.KV.Range' && request.serializable !== true;
}

/** The owners of leases are not looked up, so this finds only the denials that the request alone explains. */
function deniesWrite(role: Role, method: string, request: object): boolean {
  if (role === 'writer' || role === 'admin' || method === 'etcdserverpb.KV.Range') return false;
  if (method === 'etcdserverpb.KV.Compact') return !mayCompact(role);
  if (method === 'etcdserverpb.Lease.LeaseGrant') return !mayWrite(role);
  const { keys } = keysAndLeasesOfCall(method, request);
  return !permitsAccesses(
    role,
    keys.filter(({ access }) => access === 'write'),
  );
}

export class AccessControl {
  readonly #deps: AccessControlDeps;
  readonly #identities = new Map<Socket, ConnectionIdentity>();
  #reportedRole: Role | null = null;

  constructor(deps: AccessControlDeps) {
    this.#deps = deps;
  }

  #currentRole(certificate: PeerCertificate): Role | null {
    const { roleOf, ownRole } = this.#deps;
    if (certificate === undefined) return ownRole();
    return certificate === null ? null : (roleOf?.(certificate) ?? null);
  }

  /** Registers a connection, and returns its role; null if it has none. */
  enter(socket: Socket): Role | null {
    const certificate = socket instanceof TLSSocket ? peerCertificateOf(socket) : undefined;
    const role = this.#currentRole(certificate);
    this.#identities.set(socket, { certificate, role });
    socket.once('close', () => this.#identities.delete(socket));
    return role;
  }

  /** Closes the connections of clients that were removed or whose role has changed. This also ends their watches. */
  recheck(): void {
    for (const [socket, { certificate, role }] of this.#identities)
      if (this.#currentRole(certificate) !== role) socket.destroy();
  }

  hasRole(socket: Socket): boolean {
    return (this.#identities.get(socket)?.role ?? null) !== null;
  }

  /** Returns the role of the caller on this connection. @throws EtcdError if it has none */
  roleOf(socket: Socket): Role {
    const entered = this.#identities.get(socket);
    const role = entered === undefined ? null : this.#currentRole(entered.certificate);
    if (role === null) throw etcdError('forbidden');
    return role;
  }

  /** W15: the caller gets only etcd's `permission denied`, so the log and the status must show the cause. */
  #reportDeniedWrite(role: Role, method: string, request: object): void {
    const own = this.#deps.ownRole();
    const isCallerDenied = deniesWrite(role, method, request);
    const isOwnDenied =
      own === role ? isCallerDenied : own !== null && deniesWrite(own, method, request);
    if (isCallerDenied || isOwnDenied) this.#deps.onDeniedWrite?.();
    // A stronger role for the server would not help a caller whose own role is too weak.
    if (own === null || !isOwnDenied || (role !== own && isCallerDenied)) return;
    if (own !== this.#reportedRole) this.#deps.onOwnDenial?.(own);
    this.#reportedRole = own;
  }

  /** Checks the rights for a request, and for each further request of a stream. @throws EtcdError */
  async check(
    socket: Socket,
    method: string,
    request: object,
    caller: WaitingEtcdCaller,
  ): Promise<void> {
    const role = this.roleOf(socket);
    this.#reportDeniedWrite(role, method, request);
    if (role === 'writer' || role === 'admin') return;
    if (method === 'etcdserverpb.KV.Compact' && mayCompact(role)) return;
    const { keys, leases } = keysAndLeasesOfCall(method, request);
    if (!permitsAccesses(role, keys)) {
      // W15: `etcdctl endpoint health` counts this denial as healthy, because etcd sends it only with a quorum.
      if (isLinearizableRange(method, request)) await this.#deps.confirmQuorum?.();
      throw etcdError('forbidden');
    }
    if (leases === undefined || permitsAccesses(role, [accessToAllKeys(leases.access)])) return;
    const usage = { role, access: leases.access };
    for (const lease of leases.ids) {
      if (await this.#deps.mayUseLease(usage, lease, caller)) continue;
      if (leases.access === 'write') this.#deps.onDeniedWrite?.();
      throw etcdError('forbidden');
    }
  }
}
