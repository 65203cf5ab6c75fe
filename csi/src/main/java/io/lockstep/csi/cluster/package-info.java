/**
 * How the driver reaches its cluster. Each call has a connection of its own.
 *
 * <p>Internal: other programs must not use this package.
 */
package io.lockstep.csi.cluster;
