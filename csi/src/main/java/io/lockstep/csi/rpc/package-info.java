/** Serves gRPC on Unix sockets, and gives failures the codes of the CSI specification. */
package io.lockstep.csi.rpc;
