package io.lockstep.tools.health;

import io.lockstep.core.ErrorCode;
import io.lockstep.storage.directory.StorageDirectory;
import io.lockstep.wire.Calls;
import io.lockstep.wire.Convert;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.DownReason;
import io.lockstep.wire.message.ReportDown;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.netty.Identity;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Tells the leading master why a storage daemon is down. Any thread may call it. */
public final class DaemonReporter implements Reporter {
  private final Path data;
  private final List<String> configured;
  private final PeerDirectory peers;
  private final Supplier<Identity> self;
  private volatile List<String> heard = List.of();

  /** The incarnation of {@code self} may still rise, as that of an old copy does. */
  public DaemonReporter(
      Path data, List<String> masters, PeerDirectory peers, Supplier<Identity> self) {
    this.data = data;
    this.configured = masters;
    this.peers = peers;
    this.self = self;
  }

  @Override
  public void refresh() {
    try {
      List<String> stored = StorageDirectory.mastersOf(data);
      if (!stored.isEmpty()) {
        heard = stored;
      }
    } catch (IOException _) {
      // The last list has to do. The probe judges the disk.
    }
  }

  @Override
  public CompletableFuture<Boolean> report(@Nullable DownReason down) {
    if (down == null) {
      // Heartbeats say that.
      return CompletableFuture.completedFuture(true);
    }
    Request request =
        Request.newBuilder()
            .setReportDown(
                ReportDown.newBuilder()
                    .setDaemon(Convert.message(self.get().daemon()))
                    .setIncarnation(self.get().incarnation())
                    .setReason(down))
            .build();
    CompletableFuture<Boolean> arrived = new CompletableFuture<>();
    AtomicBoolean anyRuns = new AtomicBoolean();
    CompletableFuture<?>[] calls =
        Stream.concat(heard.stream(), configured.stream())
            .distinct()
            .map(master ->
                Calls.async(peers.peer(master), request, ANSWER_NS)
                    .thenAccept(reply -> {
                      if (Replies.isOk(reply)) {
                        arrived.complete(true);
                      } else if (Replies.code(reply) != ErrorCode.DISCONNECTED) {
                        anyRuns.set(true);
                      }
                    }))
            .toArray(CompletableFuture<?>[]::new);
    // If the whole cluster is being stopped, no next leader will come.
    boolean stops = down.getKind() == DownReason.Kind.STOPPED;
    return CompletableFuture.allOf(calls)
        .thenApply(_ -> arrived.isDone() || (stops && !anyRuns.get()))
        .applyToEither(arrived, result -> result);
  }
}
