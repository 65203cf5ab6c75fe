/**
 * Serves gRPC on Unix sockets, and gives failures the codes of the CSI specification.
 *
 * <p>Internal: other programs must not use this package.
 */
package io.lockstep.csi.rpc;
