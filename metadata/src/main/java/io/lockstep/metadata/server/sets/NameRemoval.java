package io.lockstep.metadata.server.sets;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Shell;
import io.lockstep.lockd.server.Lockd;
import io.lockstep.metadata.namespace.LostNames;
import io.lockstep.metadata.namespace.LostNames.Loss;
import io.lockstep.metadata.namespace.LostNames.Name;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.sessions.DelegationRecalls;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Delegation;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.VolumeRecord;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs the changes that {@link LostNames} plans, a few hundred at a time (P54). A name is listed
 * before it goes, so a new leader can begin anew at any point. Confined to the master agent.
 */
public final class NameRemoval {
  private static final Logger LOG = LoggerFactory.getLogger(NameRemoval.class);
  private static final int NAMES_AT_ONCE = 256;

  /** These would refuse the list at each try, and must not keep the set closed. */
  private static final Set<ErrorCode> NO_ROOM =
      EnumSet.of(ErrorCode.QUOTA_EXCEEDED, ErrorCode.NO_SPACE, ErrorCode.TOO_MANY_LINKS);

  private final MasterContext ports;
  private final Namespace namespace;
  private final Lockd lockd;
  private final DelegationRecalls delegations;
  private long linesLeft = LostNames.LISTED_MAX;

  public NameRemoval(
      MasterContext ports, Namespace namespace, Lockd lockd, DelegationRecalls delegations) {
    this.ports = ports;
    this.namespace = namespace;
    this.lockd = lockd;
    this.delegations = delegations;
  }

  /** Answers OK when none of these files of a closed set's volume has its names any more. */
  void remove(SetRecord set, Map<Long, Loss> files, Consumer<Reply> then) {
    if (files.isEmpty()) {
      then.accept(Replies.OK);
      return;
    }
    VolumeRecord volume = ports.catalogue(catalogue -> catalogue.volume(set.getVolume()));
    if (volume == null || volume.getState() != VolumeRecord.State.LIVE) {
      then.accept(Replies.failure(ErrorCode.NOT_FOUND, "there is no volume " + set.getVolume()));
      return;
    }
    List<Name> names = plan(volume, lost -> lost.names(files, NAMES_AT_ONCE));
    if (names.isEmpty()) {
      then.accept(Replies.OK);
      return;
    }
    report(volume, set, names);
    Runnable further = () -> remove(set, files, then);
    // Under a full quota, the list has room only when the files are gone.
    Runnable listAgain = () -> list(volume, names, then, further);
    Runnable removal =
        () ->
            submit(
                plan(volume, lost -> lost.removals(lost.names(files, NAMES_AT_ONCE))),
                replies -> goOn(replies, then, listAgain));
    list(volume, names, then, () -> rename(volume, names, then, removal));
  }

  private void rename(
      VolumeRecord volume, List<Name> names, Consumer<Reply> onFailed, Runnable next) {
    List<Request> renames = plan(volume, lost -> lost.renames(names));
    submit(
        renames,
        replies ->
            submit(
                plan(volume, lost -> lost.undoing(renames, replies)),
                _ -> goOn(replies, onFailed, next)));
  }

  private void report(VolumeRecord volume, SetRecord set, List<Name> names) {
    for (Name name : names) {
      if (!name.warns() && linesLeft-- > 0) {
        LOG.warn(
            "volume {}: {} (inode {}) loses its name, because no replica has all its bytes",
            volume.getName(),
            Shell.oneLine(name.path().toStringUtf8()),
            name.inode());
      }
    }
    if (!plan(volume, lost -> lost.listing(names)).isEmpty()) {
      String text =
          "files of volume %s have lost their names, because no replica has their bytes: lost+found/missing lists them"
              .formatted(volume.getName());
      // The sets of one restore share this time, and so one event.
      ports.warn(
          "files-lost", volume.getName(), text, set.getVolume() ^ set.getRestoredNs(), _ -> {});
    }
  }

  private void list(
      VolumeRecord volume, List<Name> names, Consumer<Reply> onFailed, Runnable next) {
    List<Request> changes = plan(volume, lost -> lost.listing(names));
    if (changes.isEmpty()) {
      next.run();
      return;
    }
    submit(
        changes,
        replies -> {
          if (replies.stream().map(Replies::code).anyMatch(NO_ROOM::contains)) {
            next.run();
          } else {
            goOn(replies, onFailed, () -> list(volume, names, onFailed, next));
          }
        });
  }

  /** Empty once the master is closed. The log then takes nothing, so the set stays closed. */
  private <T> List<T> plan(VolumeRecord volume, Function<LostNames, List<T>> planner) {
    List<T> planned = ports.read(state -> planner.apply(new LostNames(state, volume.getRoot())));
    return planned == null ? List.of() : planned;
  }

  /** Submits all changes at once. Passes on their replies in the same order. */
  private void submit(List<Request> changes, Consumer<List<Reply>> then) {
    if (changes.isEmpty()) {
      ports.enter(() -> then.accept(List.of()));
      return;
    }
    Map<Integer, Reply> replies = new TreeMap<>();
    Set<Long> directories = new TreeSet<>();
    for (Request change : changes) {
      Set<Long> touched = ports.read(state -> namespace.touching(state, change).directories());
      directories.addAll(touched == null ? Set.of() : touched);
    }
    for (int i = 0; i < changes.size(); i++) {
      int index = i;
      ports.log(
          LogOperation.newBuilder().setMutation(changes.get(index)),
          reply -> {
            replies.put(index, reply);
            if (replies.size() == changes.size()) {
              lockd.recallNames(0, directories, ports.times().operationNs(), _ -> {});
              then.accept(List.copyOf(replies.values()));
            }
          });
    }
  }

  /** Passes on the first refusal, if there is one. After a recall, that is BUSY (P18). */
  private void goOn(List<Reply> replies, Consumer<Reply> onFailed, Runnable next) {
    List<Delegation> held =
        replies.stream().flatMap(reply -> reply.getInTheWayList().stream()).distinct().toList();
    if (held.isEmpty()) {
      replies.stream()
          .filter(reply -> !Replies.isOk(reply))
          .findFirst()
          .ifPresentOrElse(onFailed, next);
      return;
    }
    delegations.recall(
        held,
        ports.times().operationNs(),
        code -> {
          ErrorCode outcome = code.isOk() ? ErrorCode.BUSY : ErrorCode.TIMED_OUT;
          ports.enter(() -> onFailed.accept(Replies.failure(outcome, "a directory was delegated")));
        });
  }
}
