package io.lockstep.tools.metrics;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnknownFieldSet;
import io.lockstep.core.Clock;
import io.lockstep.core.Limits;
import io.lockstep.core.Times;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Replies;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.Responder;
import io.lockstep.wire.master.FileCounts;
import io.lockstep.wire.message.Activity;
import io.lockstep.wire.message.FileReport;
import io.lockstep.wire.message.ListActivityReply;
import io.lockstep.wire.message.LostFile;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiPredicate;

/**
 * Keeps the totals that mounts send with their renewals, and lists them for {@code lockstep top}.
 * They are in memory only: a new leader has them after a second. Guarded by its concurrent map.
 */
public final class MountActivity implements RequestHandler {
  /** The reports of hundreds of mounts must fit into one answer. */
  private static final int LOST_PATH_BYTES_MAX = 256;

  private record Report(Activity activity, long heardNs) {}

  private final Map<Long, Report> bySession = new ConcurrentHashMap<>();
  private final FileWatch files = new FileWatch();
  private final Clock clock;

  private final BiPredicate<Long, Long> isInVolume;

  /**
   * @param isInVolume gets a session and an inode; whether that is in the session's volume
   */
  public MountActivity(Clock clock, BiPredicate<Long, Long> isInVolume) {
    this.isInVolume = isInVolume;
    this.clock = clock;
  }

  /**
   * Returns the responder for a request. The totals in a renewal are kept only if the master
   * accepts it, which proves that the session is open and belongs to the sender.
   */
  Responder watching(Request request, Responder responder) {
    if (!request.getRenewSession().hasActivity()) {
      return responder;
    }
    return responder.through((reply, payload) -> {
      if (Replies.isOk(reply)) {
        keep(request.getSession(), request.getRenewSession().getActivity());
        if (files.onRenewal(request.getSession(), ownFiles(request), clock.nowNs())) {
          Reply.Builder wanting = reply.toBuilder();
          wanting.getRenewSessionBuilder().setWantsFiles(true);
          responder.reply(wanting.build(), payload);
          return;
        }
      }
      responder.reply(reply, payload);
    });
  }

  /** A mount gives the files of snapshots negative numbers, which name nothing on the master. */
  private FileReport ownFiles(Request renewal) {
    if (!files.isOn()) {
      return FileReport.getDefaultInstance();
    }
    FileReport sent = renewal.getRenewSession().getFiles();
    FileReport.Builder own = sent.toBuilder().clearFiles();
    sent.getFilesList().stream()
        .limit(FileCounts.REPORTED_MAX)
        .filter(
            file -> file.getInode() < 0 || isInVolume.test(renewal.getSession(), file.getInode()))
        .forEach(own::addFiles);
    return own.build();
  }

  /** Notes a lease on a file, if an operator watches which files change hands. */
  public void onGranted(long inode, long session, boolean exclusive) {
    if (files.isOn()) {
      files.onGranted(new FileRanking.Grant(inode, session, exclusive, clock.nowNs()));
    }
  }

  private void keep(long session, Activity sent) {
    long nowNs = clock.nowNs();
    // The copy has a bounded size, whatever the mount has sent.
    Activity copy = Convert.message(Convert.totals(sent), sent.getAtNs());
    if (sent.hasWaiting()) {
      copy =
          copy.toBuilder()
              .setWaiting(
                  sent.getWaiting().toBuilder()
                      .setUnknownFields(UnknownFieldSet.getDefaultInstance()))
              .build();
    }
    copy = copy.toBuilder().addAllLostFiles(bounded(sent.getLostFilesList())).build();
    if (bySession.put(session, new Report(copy, nowNs)) == null) {
      bySession.values().removeIf(old -> nowNs - old.heardNs() > Times.DEFAULT.leaseLifeNs());
    }
  }

  /** A file whose path is too long keeps only its inode. */
  private static List<LostFile> bounded(List<LostFile> sent) {
    return sent.stream()
        .limit(Limits.LOST_FILES_NAMED_MAX)
        .map(file ->
            LostFile.newBuilder()
                .setInode(file.getInode())
                .setPath(
                    file.getPath().size() > LOST_PATH_BYTES_MAX ? ByteString.EMPTY : file.getPath())
                .build())
        .toList();
  }

  /** Answers {@code ListActivity}. */
  @Override
  public void onRequest(Request request, Payload payload, Responder responder) {
    payload.release();
    ListActivityReply.Builder rows = ListActivityReply.newBuilder();
    bySession.forEach((session, report) -> rows.putRows(session, report.activity()));
    if (request.getListActivity().getFiles()) {
      rows.setFiles(files.ask(clock.nowNs()));
    }
    responder.reply(Reply.newBuilder().setListActivity(rows).build());
  }
}
