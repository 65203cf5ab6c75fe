/**
 * The interfaces through which processes exchange messages. Netty carries the messages in
 * production ({@code wire.netty}), direct calls carry them inside one process, and the simulator's
 * network carries them in tests. This package has no threads.
 */
package io.lockstep.wire;
