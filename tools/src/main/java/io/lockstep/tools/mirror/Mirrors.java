package io.lockstep.tools.mirror;

import io.lockstep.core.Outcome;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.wire.message.ChangeMirror;
import io.lockstep.wire.message.ListMirrors;
import io.lockstep.wire.message.MirrorRow;
import io.lockstep.wire.message.MirrorsReply;
import io.lockstep.wire.message.Request;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/** Asks the masters of one cluster about its mirrors, and changes them. Confined to its caller. */
public record Mirrors(AdminConnection connection) {
  /** Long enough for a master to restart. */
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(30);

  /** Mirrors, demoted volumes, and the followers of sources. */
  public List<MirrorRow> list() throws Outcome {
    return ask(ListMirrors.newBuilder()).getMirrorsList();
  }

  /** The row of a mirror or of a demoted volume. An ordinary volume may have none. */
  public Optional<MirrorRow> find(String volume) throws Outcome {
    return own(list(), volume);
  }

  /** The way to the source of a mirror, as the log has it now. Empty if it is no mirror. */
  public Optional<Source> source(String volume) throws Outcome {
    MirrorsReply reply = ask(ListMirrors.newBuilder().setCredentialsOf(volume));
    Optional<MirrorRow> row = own(reply.getMirrorsList(), volume);
    return row.isPresent() && reply.hasCredentials()
        ? Optional.of(
            Source.of(volume, row.get().getRecord().getSettings(), reply.getCredentials()))
        : Optional.empty();
  }

  public void change(String volume, ChangeMirror.Builder change) throws Outcome {
    change.setVolume(volume).setRequestId(AdminConnection.newRequestId());
    connection.ask(Request.newBuilder().setChangeMirror(change).build(), ASK_NS);
  }

  private static Optional<MirrorRow> own(List<MirrorRow> rows, String volume) {
    return rows.stream()
        .filter(row -> row.getVolume().equals(volume) && row.getFollower().isEmpty())
        .findFirst();
  }

  private MirrorsReply ask(ListMirrors.Builder list) throws Outcome {
    return connection.ask(Request.newBuilder().setListMirrors(list).build(), ASK_NS).getMirrors();
  }
}
