package io.lockstep.metadata.raft;

import io.lockstep.metadata.store.MasterDamage;
import io.lockstep.wire.message.ListMastersReply;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What a running master knows against its own state, and tells other masters and {@code doctor}.
 * This is damage that no request has met yet: a request that meets it stops the master at once. Any
 * thread may call it.
 */
final class StateHealth {
  private static final Logger LOG = LoggerFactory.getLogger(StateHealth.class);

  private final AtomicReference<MasterDamage> damage = new AtomicReference<>();
  private volatile List<String> differing = List.of();

  /** Keeps this failure if it is the first damage. */
  void onFailure(Throwable failure) {
    if (failure instanceof MasterDamage found && damage.compareAndSet(null, found)) {
      LOG.error("{}", found.getMessage());
    }
  }

  @Nullable MasterDamage damage() {
    return damage.get();
  }

  void onCompared(List<String> masters) {
    if (!masters.isEmpty() && !masters.equals(differing)) {
      LOG.warn(
          "the metadata of this master differs from that of {}", String.join(" and ", masters));
    }
    differing = masters;
  }

  void describe(ListMastersReply.Builder self) {
    MasterDamage found = damage();
    self.addAllDiffersFrom(differing).setStateDamage(found == null ? "" : found.getMessage());
  }
}
