package io.lockstep.tools.process;

import io.lockstep.tools.metrics.MetricsServer;
import io.lockstep.tools.metrics.Sampler;
import io.lockstep.wire.HostPort;

/**
 * The HTTP port of a process, if it has one. Without one, Micrometer is never loaded. Immutable.
 */
interface MetricsPort {
  /** Begins to take samples of the process. */
  void watch(Sampler process);

  /**
   * @param address null = no port
   */
  static MetricsPort open(HostPort address, Lifetime lifetime) {
    return address == null ? _ -> {} : lifetime.closes(MetricsServer.start(address))::watch;
  }
}
