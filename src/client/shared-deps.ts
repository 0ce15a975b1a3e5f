/** The dependencies that the parts of a client share. */
import type { Random } from '../base/random.ts';
import type { ClientIdentity } from './identity.ts';
import type { Links } from './connection/links.ts';
import type { Deadlines } from './deadlines.ts';
import type { ClientDeps } from './ports.ts';

export interface ClientComponentDeps extends Pick<ClientDeps, 'clock' | 'randomBytes' | 'digest'> {
  readonly identity: ClientIdentity;
  readonly random: Random;
  readonly links: Links;
  readonly deadlines: Deadlines;
}
