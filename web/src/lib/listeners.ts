// How the page describes the security of a listener.
import type { ListenerSecurity } from './api';

export const isSecured = (listener: ListenerSecurity): boolean => listener.protocol !== 'PLAINTEXT';

/** "SSL", or "SASL_SSL with PLAIN or SCRAM-SHA-512". */
export const securityLabel = ({ protocol, mechanisms }: ListenerSecurity): string =>
  mechanisms.length === 0 ? protocol : `${protocol} with ${mechanisms.join(' or ')}`;

/** The option that a command needs for this listener, with a leading space, or an empty string. */
export const commandConfigOption = (listener: ListenerSecurity | undefined): string =>
  listener !== undefined && isSecured(listener) ? ' --command-config client.properties' : '';
