package io.lockstep.metadata.catalogue;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import io.lockstep.core.Check;
import io.lockstep.core.Outcome;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.kv.StoredLevel;
import io.lockstep.metadata.namespace.Reverting;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.DaemonRecord;
import io.lockstep.wire.message.DeadRecord;
import io.lockstep.wire.message.MirrorRecord;
import io.lockstep.wire.message.SessionRecord;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.SetRepair;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/**
 * Reads and writes the master's records of volumes, replica sets, daemons and sessions. A record
 * that cannot be parsed is a bug: only the log writes records, and the store checks its blocks.
 * Immutable.
 */
public final class Catalogue {
  private final KvReader state;

  public Catalogue(KvReader state) {
    this.state = state;
  }

  /** The volume, or null. */
  public VolumeRecord volume(long id) {
    return read(VolumeRecord.parser(), state.get(Keys.of(Tables.VOLUME, id)));
  }

  /** The volume with this name, or null. A deleted volume has given up its name (P48). */
  public VolumeRecord volume(String name) {
    for (VolumeRecord volume : volumes()) {
      if (volume.getName().equals(name) && !volume.hasDeletion()) {
        return volume;
      }
    }
    return null;
  }

  /** In order of id. */
  public List<VolumeRecord> volumes() {
    return all(VolumeRecord.parser(), Tables.VOLUME);
  }

  /** Whether the volume is live, and no revert is changing it. */
  public boolean isWholeTree(long id) {
    VolumeRecord volume = volume(id);
    return volume != null
        && volume.getState() == VolumeRecord.State.LIVE
        && !Reverting.isUnderWay(snapshots(id).getRevert());
  }

  /** The snapshots of a volume; without any, the default instance. */
  public VolumeSnapshotsRecord snapshots(long volume) {
    VolumeSnapshotsRecord record =
        read(VolumeSnapshotsRecord.parser(), state.get(Keys.of(Tables.SNAPSHOTS, volume)));
    return record == null ? VolumeSnapshotsRecord.getDefaultInstance() : record;
  }

  /** The set, or null. */
  public SetRecord set(long id) {
    return read(SetRecord.parser(), state.get(Keys.of(Tables.SET, id)));
  }

  public List<SetRecord> sets() {
    return all(SetRecord.parser(), Tables.SET);
  }

  /** The daemon, or null if it never registered. */
  public DaemonRecord daemon(UUID id) {
    return read(DaemonRecord.parser(), state.get(Keys.of(Tables.DAEMON, id)));
  }

  public List<DaemonRecord> daemons() {
    return all(DaemonRecord.parser(), Tables.DAEMON);
  }

  /** The session if it is open, else null. */
  public SessionRecord session(long id) {
    return read(SessionRecord.parser(), state.get(Keys.of(Tables.SESSION, id)));
  }

  /** Whether the log keeps the answer to this request of a session (P11). */
  public boolean hasAnswer(long session, long sequence) {
    return state.get(Keys.of(Tables.ANSWER, session, sequence)) != null;
  }

  /** Open sessions, in order of id. */
  public List<SessionRecord> sessions() {
    return all(SessionRecord.parser(), Tables.SESSION);
  }

  /** The expired sessions that may yet get a reclaiming session (P32). */
  public List<SessionRecord> courtesyStates() {
    return all(SessionRecord.parser(), Tables.COURTESY_STATE);
  }

  /** How much each storage daemon may heal in a second; 0 = nobody has set it. */
  public long healBytesPerSecond() {
    return Keys.numberOr0(state.get(Keys.of(Tables.HEAL_RATE)));
  }

  /** What operators have set about repairs. */
  public SetRepair repair() {
    SetRepair record = read(SetRepair.parser(), state.get(Keys.of(Tables.REPAIR)));
    return record == null ? SetRepair.getDefaultInstance() : record;
  }

  /** The feature level of the cluster (P19). */
  public int level() {
    return StoredLevel.of(state);
  }

  /** The term of the newest lockd (P6); 0 = none has started yet. */
  public long lockdTerm() {
    return Keys.numberOr0(state.get(Keys.of(Tables.LOCKD_TERM)));
  }

  /** Records of deleted files whose objects still exist, from the set {@code fromSet} on. */
  public List<DeadRecord> dead(long fromSet, int max) {
    return some(DeadRecord.parser(), Keys.of(Tables.DEAD, fromSet), Keys.endOf(Tables.DEAD), max);
  }

  /** The same of one set. */
  public List<DeadRecord> deadOf(long set, int max) {
    return some(DeadRecord.parser(), Keys.of(Tables.DEAD, set), Keys.of(Tables.DEAD, set + 1), max);
  }

  /** Whether the file was deleted, and its object is being deleted. */
  public boolean isDead(long set, long inode) {
    return state.get(Keys.of(Tables.DEAD, set, inode)) != null
        || state.get(Keys.of(Tables.DEAD_WAITING, set, inode)) != null;
  }

  /** Whether deleted files of this set wait for members that are away. */
  public boolean hasWaitingDead(long set) {
    return !some(
            DeadRecord.parser(),
            Keys.of(Tables.DEAD_WAITING, set),
            Keys.of(Tables.DEAD_WAITING, set + 1),
            1)
        .isEmpty();
  }

  /** The configuration of a set, as it is in the log. */
  public static SetConfig config(SetRecord set) {
    return config(set.getConfig());
  }

  public static SetConfig config(SetConfigMessage logged) {
    try {
      return Convert.config(logged);
    } catch (Outcome e) {
      throw Check.unreachable("the record of set %x: %s", logged.getSet(), e.getMessage());
    }
  }

  /** The addresses that the daemons have announced. */
  public Map<UUID, String> addresses() {
    Map<UUID, String> addresses = new HashMap<>();
    for (DaemonRecord daemon : daemons()) {
      addresses.put(Convert.uuid(daemon.getDaemon()), daemon.getAddress());
    }
    return addresses;
  }

  /** The configurations of a volume's sets, with the addresses and names of their daemons. */
  public List<SetConfigMessage> configs(VolumeRecord volume) {
    Map<UUID, String> addresses = addresses();
    Map<ByteString, String> names = new HashMap<>();
    daemons().forEach(daemon -> names.put(daemon.getDaemon(), daemon.getName()));
    List<SetConfigMessage> configs = new ArrayList<>();
    for (long id : volume.getSetsList()) {
      SetConfigMessage.Builder config = Convert.message(config(set(id)), addresses).toBuilder();
      config
          .getMembersBuilderList()
          .forEach(member -> member.setName(names.getOrDefault(member.getDaemon(), "")));
      configs.add(config.build());
    }
    return configs;
  }

  static void put(KvTransaction state, VolumeRecord volume) {
    state.put(Keys.of(Tables.VOLUME, volume.getVolume()), volume.toByteArray());
  }

  static void put(KvTransaction state, long volume, VolumeSnapshotsRecord snapshots) {
    state.put(Keys.of(Tables.SNAPSHOTS, volume), snapshots.toByteArray());
  }

  static void put(KvTransaction state, SetRecord set) {
    state.put(Keys.of(Tables.SET, set.getConfig().getSet()), set.toByteArray());
  }

  static void put(KvTransaction state, DaemonRecord daemon) {
    state.put(Keys.of(Tables.DAEMON, Convert.uuid(daemon.getDaemon())), daemon.toByteArray());
  }

  static void removeDaemon(KvTransaction state, UUID daemon) {
    state.delete(Keys.of(Tables.DAEMON, daemon));
  }

  static void put(KvTransaction state, SessionRecord session) {
    state.put(Keys.of(Tables.SESSION, session.getSession()), session.toByteArray());
  }

  /** A new id, which no volume, set or session has had before. */
  static long nextId(KvTransaction state) {
    byte[] key = Keys.of(Tables.NEXT_ID);
    long id = Keys.numberOr0(state.get(key)) + 1;
    state.put(key, Keys.numbers(id));
    return id;
  }

  /** At most {@code max} records with {@code from <= key < to}. */
  static <T extends MessageLite> List<T> some(
      KvReader state, Parser<T> parser, byte[] from, byte[] to, int max) {
    List<T> found = new ArrayList<>();
    if (max > 0) {
      state.scan(
          from,
          to,
          (_, value) -> {
            found.add(read(parser, value));
            return found.size() < max;
          });
    }
    return found;
  }

  static <T extends MessageLite> T read(Parser<T> parser, byte[] value) {
    if (value == null) {
      return null;
    }
    try {
      return parser.parseFrom(value);
    } catch (InvalidProtocolBufferException e) {
      throw Check.unreachable("a record of the store is no message: %s", e.getMessage());
    }
  }

  private <T extends MessageLite> List<T> some(Parser<T> parser, byte[] from, byte[] to, int max) {
    return some(state, parser, from, to, max);
  }

  private <T extends MessageLite> List<T> all(Parser<T> parser, byte table) {
    return some(parser, Keys.of(table), Keys.endOf(table), Integer.MAX_VALUE);
  }

  /** Of a volume that has never taken part in mirroring, the default instance. */
  MirrorRecord mirror(long volume) {
    MirrorRecord record = read(MirrorRecord.parser(), state.get(Keys.of(Tables.MIRROR, volume)));
    return record == null ? MirrorRecord.getDefaultInstance() : record;
  }
}
