package io.lockstep.metadata.catalogue;

import io.lockstep.core.Build;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.namespace.VolumeInodes;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.DaemonRecord;
import io.lockstep.wire.message.RaiseLevel;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SessionRecord;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Keeps the feature level of the cluster at or below what each registered storage daemon and each
 * open session knows (P19). The log decides both the raise and the arrival of a process, so their
 * order does not matter. Only a migration passes over their records. Immutable.
 */
public final class Levels {
  public static final Levels PRODUCTION = new Levels();

  private static final int NAMED_MAX = 20;

  private Levels() {}

  /** Describes each storage daemon and mount that does not know {@code level}. */
  public List<String> behind(Catalogue catalogue, int level) {
    List<String> behind = new ArrayList<>();
    for (DaemonRecord daemon : catalogue.daemons()) {
      String name = daemon.getName().isEmpty() ? daemon.getAddress() : daemon.getName();
      behind("storage daemon " + name, daemon.getVersion(), level).ifPresent(behind::add);
    }
    for (SessionRecord session : catalogue.sessions()) {
      behind(name(session), session.getVersion(), level).ifPresent(behind::add);
    }
    return behind;
  }

  private static String name(SessionRecord session) {
    return "the mount on " + session.getHost() + ":" + session.getMountPoint();
  }

  /** OK, unless the log has mounts that were never unmounted, and so may have unsent work. */
  public static Reply checkUnmounted(Catalogue catalogue) {
    List<String> mounts =
        Stream.concat(catalogue.sessions().stream(), catalogue.courtesyStates().stream())
            .map(Levels::name)
            .distinct()
            .toList();
    return mounts.isEmpty()
        ? Replies.OK
        : Replies.failure(
            ErrorCode.RESOURCE_BUSY, "not all mounts were unmounted: " + some(mounts));
  }

  /** Describes a process that reports this {@link Build}, unless it knows {@code level}. */
  public static Optional<String> behind(String process, String reported, int level) {
    Build build = Build.parse(reported);
    return build.level() < level
        ? Optional.of(process + " runs version " + build.version())
        : Optional.empty();
  }

  /** The answer to a raise that these processes prevent. */
  public static Reply blocked(int level, List<String> behind) {
    return Replies.failure(
        ErrorCode.CONFLICT,
        "not all processes are ready for feature level " + level + ": " + some(behind));
  }

  private static String some(List<String> all) {
    int named = Math.min(NAMED_MAX, all.size());
    return String.join(", ", all.subList(0, named))
        + (named < all.size() ? ", and " + (all.size() - named) + " more" : "");
  }

  /** The raise that migrates a state. Processes that do not know the level are shut out. */
  public static RaiseLevel forced(int level) {
    return RaiseLevel.newBuilder().setLevel(level).setForced(true).build();
  }

  Reply raise(KvTransaction state, RaiseLevel raise) {
    int level = raise.getLevel();
    Catalogue catalogue = new Catalogue(state);
    if (level <= catalogue.level()) {
      return Replies.OK;
    }
    List<String> behind = raise.getForced() ? List.of() : behind(catalogue, level);
    if (!behind.isEmpty()) {
      return blocked(level, behind);
    }
    boolean reachesFourth = catalogue.level() < FeatureLevel.FOURTH && level >= FeatureLevel.FOURTH;
    state.put(Keys.of(Tables.LEVEL), Keys.numbers(level));
    if (reachesFourth) {
      SnapshotSurvival.onUpgrade(state);
    }
    // A new cluster has no inodes, so its index is complete at once.
    VolumeInodes.index(state, 0);
    return Replies.OK;
  }

  /** Whether a storage daemon or a mount that reports this {@link Build} may take part. */
  static Reply admit(Catalogue catalogue, String reported) {
    int level = catalogue.level();
    int known = Build.parse(reported).level();
    return known >= level
        ? Replies.OK
        : Replies.failure(ErrorCode.WRONG_VERSION, FeatureLevel.refusal(level, known));
  }
}
