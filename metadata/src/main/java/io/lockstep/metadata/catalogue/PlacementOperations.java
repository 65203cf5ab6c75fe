package io.lockstep.metadata.catalogue;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.SetConfig;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ChangeSet;
import io.lockstep.wire.message.ConfigureDaemon;
import io.lockstep.wire.message.DaemonRecord;
import io.lockstep.wire.message.ForgetDaemon;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.ReplicaLeft;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.RetireDaemon;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.SetRepair;
import io.lockstep.wire.message.VolumeRecord;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Executes the log's operations on repairs and on storage daemons, and keeps what has to be
 * remembered about members that have left their set. Immutable.
 */
public final class PlacementOperations {
  private PlacementOperations() {}

  static Reply setRepair(KvTransaction state, SetRepair change) {
    SetRepair changed = new Catalogue(state).repair().toBuilder().mergeFrom(change).build();
    state.put(Keys.of(Tables.REPAIR), changed.toByteArray());
    return Replies.OK;
  }

  static Reply retire(KvTransaction state, RetireDaemon retire) {
    DaemonRecord daemon = new Catalogue(state).daemon(Convert.uuid(retire.getDaemon()));
    if (daemon == null) {
      return Replies.failure(ErrorCode.NOT_FOUND, "this storage daemon is not known");
    }
    Catalogue.put(state, daemon.toBuilder().setRetirement(retire.getRetirement()).build());
    return Replies.OK;
  }

  static Reply configure(KvTransaction state, ConfigureDaemon change) {
    Catalogue catalogue = new Catalogue(state);
    DaemonRecord daemon = catalogue.daemon(Convert.uuid(change.getDaemon()));
    if (daemon == null) {
      return Replies.failure(ErrorCode.NOT_FOUND, "this storage daemon is not known");
    }
    if (change.getStay()) {
      RareBranch.DRAIN_CANCELLED.reach();
      Catalogue.put(state, daemon.toBuilder().clearRetirement().build());
    }
    if (change.hasDiskClass()) {
      DaemonRecord current = catalogue.daemon(Convert.uuid(change.getDaemon()));
      Catalogue.put(state, current.toBuilder().setAssignedClass(change.getDiskClass()).build());
    }
    if (change.hasZone()) {
      onMachineOf(catalogue, daemon)
          .forEach(each ->
              Catalogue.put(state, each.toBuilder().setAssignedZone(change.getZone()).build()));
    }
    return Replies.OK;
  }

  /** A registration with what operators have ordered for the daemon and its machine. */
  static DaemonRecord registered(
      Catalogue catalogue, @Nullable DaemonRecord former, DaemonRecord announced) {
    DaemonRecord.Builder record = announced.toBuilder().clearMemory();
    if (former != null && former.hasRetirement()) {
      record.setRetirement(former.getRetirement());
    }
    if (former != null && former.hasAssignedClass()) {
      record.setAssignedClass(former.getAssignedClass());
    }
    onMachineOf(catalogue, announced)
        .filter(DaemonRecord::hasAssignedZone)
        .findFirst()
        .ifPresent(each -> record.setAssignedZone(each.getAssignedZone()));
    return record.build();
  }

  private static Stream<DaemonRecord> onMachineOf(Catalogue catalogue, DaemonRecord daemon) {
    return catalogue.daemons().stream()
        .filter(each ->
            daemon.getMachine().isEmpty()
                ? each.getDaemon().equals(daemon.getDaemon())
                : each.getMachine().equals(daemon.getMachine()));
  }

  /**
   * Removes the record. A daemon that had to take a longer name, because of it, gets its name.
   * Deleted volumes that still have a replica there end (P48).
   */
  static Reply forget(KvTransaction state, ForgetDaemon forget) {
    Catalogue catalogue = new Catalogue(state);
    UUID id = Convert.uuid(forget.getDaemon());
    DaemonRecord daemon = catalogue.daemon(id);
    if (daemon == null) {
      return Replies.OK;
    }
    List<VolumeRecord> yielding = new ArrayList<>();
    for (SetRecord set : catalogue.sets()) {
      VolumeRecord volume = catalogue.volume(set.getVolume());
      boolean needed = volume != null && volume.getState() != VolumeRecord.State.DELETING;
      if (!needed || Catalogue.config(set).memberOn(id) == null) {
        continue;
      }
      if (!Deletions.yields(volume)) {
        return Replies.failure(
            ErrorCode.CONFLICT,
            daemon.getName()
                + " still has a replica of volume '"
                + volume.getName()
                + "'"
                + Deletions.adviceIfHeld(volume));
      }
      yielding.add(volume);
    }
    yielding.stream().distinct().forEach(volume -> Deletions.end(state, volume));
    Catalogue.removeDaemon(state, id);
    StampTable.forget(state, id);
    for (DaemonRecord other : catalogue.daemons()) {
      String second = secondName(daemon.getName(), Convert.uuid(other.getDaemon()));
      if (other.getName().equals(second)) {
        Catalogue.put(state, other.toBuilder().setName(daemon.getName()).build());
      }
    }
    return Replies.OK;
  }

  /** The name of a daemon that wants a name which another one has. */
  public static String secondName(String name, UUID id) {
    return name + "-" + id.toString().substring(0, 8);
  }

  static Reply left(KvTransaction state, ReplicaLeft left) {
    SetRecord set = new Catalogue(state).set(left.getSet());
    if (set != null) {
      Set<ByteString> rest = new LinkedHashSet<>(set.getLeftList());
      rest.remove(left.getDaemon());
      Catalogue.put(state, set.toBuilder().clearLeft().addAllLeft(rest).build());
    }
    return Replies.OK;
  }

  /** The entry that gives a set this configuration, if the set is still at the expected epoch. */
  public static LogOperation.Builder change(long expectedEpoch, SetConfig next, String reason) {
    ChangeSet.Builder change = ChangeSet.newBuilder().setExpectedEpoch(expectedEpoch);
    change.setConfig(Convert.message(next, Map.of())).setReason(reason);
    return LogOperation.newBuilder().setChangeSet(change);
  }

  /**
   * The record of a set with its new configuration. It also remembers the highest member id ever,
   * since ids are never used again, and the daemons that have left but not deleted their replica.
   */
  static SetRecord changed(SetRecord former, SetRecord next) {
    SetConfig before = Catalogue.config(former);
    SetConfig after = Catalogue.config(next);
    Set<ByteString> left = new LinkedHashSet<>(former.getLeftList());
    for (Member member : before.members()) {
      if (after.member(member.id()) == null) {
        left.add(Convert.message(member.daemon()));
      }
    }
    after.members().forEach(member -> left.remove(Convert.message(member.daemon())));
    return next.toBuilder()
        .setLastMember(Math.max(lastMember(former), lastMember(next)))
        .clearLeft()
        .addAllLeft(left)
        .build();
  }

  /** The highest member id that the set has had so far. */
  public static int lastMember(SetRecord set) {
    return Catalogue.config(set).members().stream()
        .mapToInt(Member::id)
        .reduce(set.getLastMember(), Math::max);
  }
}
