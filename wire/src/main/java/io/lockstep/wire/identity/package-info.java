/**
 * Who takes part in a cluster, and what each may do: roles, certificates, and the authority that
 * signs them. Nothing here uses the network, the disk or the clock; callers pass the time.
 *
 * <p>A certificate names its holder in the subject (CN), and has one URI for each {@link
 * io.lockstep.wire.identity.Grant}. Keys are on the curve P-256. Classes here are immutable.
 */
package io.lockstep.wire.identity;
