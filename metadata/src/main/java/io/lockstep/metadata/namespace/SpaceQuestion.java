package io.lockstep.metadata.namespace;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.namespace.SpaceReport.Item;
import io.lockstep.metadata.namespace.SpaceReport.Listing;
import io.lockstep.wire.NameText;
import io.lockstep.wire.message.SurveySpace;
import io.lockstep.wire.message.SurveySpaceReply;
import io.lockstep.wire.message.SurveySpaceReply.Owner;
import io.lockstep.wire.message.SurveySpaceReply.Row;
import io.lockstep.wire.message.VolumeRow;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Finds the directory that {@code du} asks for, and answers from a report. Immutable. */
public record SpaceQuestion(SurveySpace asked, VolumeRow volume) {
  private static final long MILLISECOND_NS = 1_000_000;
  private static final long HOUR_NS = 3_600_000 * MILLISECOND_NS;
  private static final ByteString SLASH = ByteString.copyFromUtf8("/");

  /** The inode that the path names now. */
  public long directory(KvReader state) throws Outcome {
    Rows rows = new Rows(state);
    long directory = volume.getRoot();
    for (int i = 0; i < asked.getNamesCount(); i++) {
      Dentry entry = rows.dentry(directory, asked.getNames(i));
      if (entry == null || !entry.isDirectory()) {
        throw refusal(i, entry);
      }
      directory = entry.inode();
    }
    return directory;
  }

  private Outcome refusal(int index, @Nullable Dentry found) {
    String parent = NameText.path(asked.getVolume(), asked.getNamesList().subList(0, index));
    String name = "\"" + NameText.of(asked.getNames(index)) + "\"";
    if (found == null) {
      return new Outcome(ErrorCode.NOT_FOUND, parent + " has no " + name);
    }
    String kind =
        switch (found.type()) {
          case REGULAR -> "a file";
          case SYMLINK -> "a symbolic link";
          default -> "a special file";
        };
    return new Outcome(
        ErrorCode.NOT_DIRECTORY, name + " in " + parent + " is " + kind + ", not a directory");
  }

  /**
   * All of the answer but its age.
   *
   * @param state the present one, for the paths of the largest files
   * @param trueAtNs the latest time at which the report is known to have been true
   */
  public SurveySpaceReply.Builder answer(
      KvReader state, SpaceReport report, long directory, SpaceHistory history, long trueAtNs) {
    SurveySpaceReply.Builder reply = SurveySpaceReply.newBuilder();
    SpaceReport.Sizes before = null;
    SpaceHistory.Earlier earlier = history.before(trueAtNs);
    if (earlier != null && tellsGrowth(earlier, report, trueAtNs)) {
      before = earlier.sizes();
      reply.setGrowthMs(Math.max(1, (trueAtNs - earlier.atNs()) / MILLISECOND_NS));
    }
    Listing listing = report.listings.get(directory);
    reply.setTotal(row(listing.self(), before).clearName()).setEntryCount(listing.entryCount());
    for (Item entry : first(listing.entries(), asked.getRowsMax())) {
      reply.addEntries(row(entry, before));
    }
    Rows rows = new Rows(state);
    ShownPaths paths = new ShownPaths(rows);
    for (Item file : first(listing.largestFiles(), asked.getRowsMax())) {
      reply.addLargestFiles(row(file, before).setName(path(rows, paths, file)));
    }
    if (directory == volume.getRoot()) {
      reply.setWhole(whole(report.whole, before));
    }
    return reply;
  }

  /** A first survey is not compared with itself at once, and deep directories have no history. */
  private boolean tellsGrowth(SpaceHistory.Earlier earlier, SpaceReport report, long trueAtNs) {
    boolean itself = report.whole != null && report.whole.sizes().equals(earlier.sizes());
    return asked.getNamesCount() < SpaceWalk.DEPTH_MAX
        && (!itself || trueAtNs - earlier.atNs() >= HOUR_NS);
  }

  private static <T> List<T> first(List<T> all, int countMax) {
    return all.subList(0, (int) Math.min(all.size(), Integer.toUnsignedLong(countMax)));
  }

  private static Row.Builder row(Item item, SpaceReport.@Nullable Sizes before) {
    Row.Builder row =
        Row.newBuilder()
            .setName(item.name())
            .setType(item.type())
            .setUid(item.uid())
            .setBytes(item.bytes())
            .setFiles(item.files());
    if (before != null && !item.isShare()) {
      before.inodes().growth(item.inode(), item.bytes()).ifPresent(row::setGrowth);
    }
    return row;
  }

  /** The name that the survey saw, in the place where its directory is now. */
  private static ByteString path(Rows rows, ShownPaths paths, Item file) {
    Inode parent = rows.inode(file.directory());
    if (parent != null && parent.isVolumeRoot()) {
      return SLASH.concat(file.name());
    }
    ByteString above =
        parent == null || parent.isDead() ? ByteString.copyFromUtf8("...") : paths.of(parent);
    return above.concat(SLASH).concat(file.name());
  }

  private SurveySpaceReply.WholeVolume whole(
      SpaceReport.Whole whole, SpaceReport.@Nullable Sizes before) {
    // Only the storage daemons know how many blocks the versions of a file share.
    long measured =
        volume.hasTakenBytes()
            ? Math.max(0, volume.getTakenBytes() - volume.getChargedBytes())
            : Long.MAX_VALUE;
    return SurveySpaceReply.WholeVolume.newBuilder()
        .addAllUsers(owners(whole.users(), before == null ? null : before.users()))
        .addAllGroups(owners(whole.groups(), before == null ? null : before.groups()))
        .setOwnersMissing(whole.ownersMissing())
        .setSnapshotBytes(Math.min(measured, whole.snapshotBytes()))
        .setSnapshotBytesMax(whole.snapshotBytes())
        .setDeletedBytes(whole.deletedBytes())
        .build();
  }

  private List<Owner> owners(List<SpaceReport.Owner> all, @Nullable KnownSizes before) {
    return first(all, asked.getOwnersMax()).stream().map(owner -> row(owner, before)).toList();
  }

  private static Owner row(SpaceReport.Owner owner, @Nullable KnownSizes before) {
    Usage usage = owner.usage();
    Owner.Builder row =
        Owner.newBuilder().setId(owner.id()).setBytes(usage.bytes()).setFiles(usage.inodes());
    if (before != null) {
      before.growth(owner.id(), usage.bytes()).ifPresent(row::setGrowth);
    }
    return row.build();
  }
}
