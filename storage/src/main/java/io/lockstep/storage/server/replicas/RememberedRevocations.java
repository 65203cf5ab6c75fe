package io.lockstep.storage.server.replicas;

import io.lockstep.core.FeatureLevel;
import io.lockstep.core.IoReason;
import io.lockstep.core.Revocation;
import io.lockstep.storage.directory.RevocationFile;
import io.lockstep.storage.directory.StorageDirectory;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The certificates that this daemon refuses: all that any leader has ever named (P56). Heartbeats
 * carry them back, so a master that is restored from an older backup learns them again. Confined to
 * the control agent, once the daemon has started.
 */
public final class RememberedRevocations {
  private static final Logger LOG = LoggerFactory.getLogger(RememberedRevocations.class);

  private final StorageDirectory directory;
  private final RevocationFile file;
  private Consumer<List<String>> listener = _ -> {};
  private List<String> all;
  private List<String> stored;
  private boolean failing;

  public RememberedRevocations(StorageDirectory directory) {
    this.directory = directory;
    this.file = new RevocationFile(directory.root());
    this.stored = file.read();
    this.all = stored;
  }

  /** The listener gets all entries now, and after each heartbeat. */
  public void watch(Consumer<List<String>> watcher) {
    listener = watcher;
    listener.accept(all);
  }

  List<String> all() {
    return all;
  }

  /** On a full disk, each heartbeat tries the write again. */
  void onLeadersList(List<String> told) {
    all = Stream.concat(told.stream(), Revocation.missing(all, told).stream()).sorted().toList();
    listener.accept(all);
    if (all.equals(stored) || directory.level() < FeatureLevel.SEVENTH) {
      return;
    }
    try {
      file.write(all);
      stored = all;
      failing = false;
    } catch (IOException e) {
      if (!failing) {
        LOG.warn("the revoked certificates cannot be stored: {}", IoReason.withFile(e));
      }
      failing = true;
    }
  }
}
