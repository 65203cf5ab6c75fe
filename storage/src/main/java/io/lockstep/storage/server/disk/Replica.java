package io.lockstep.storage.server.disk;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Outcome;
import io.lockstep.core.SetConfig;
import io.lockstep.storage.marks.DirtyMark;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.repair.CopyState;
import io.lockstep.storage.store.RepairState;
import io.lockstep.storage.store.StoredObject;
import io.lockstep.wire.Convert;
import io.lockstep.wire.RequestTallies;
import io.lockstep.wire.Stalls;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.PendingMark;
import io.lockstep.wire.message.SetConfigMessage;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/**
 * One LIVE replica: its adopted configuration, this member's mode in it, and its counters.
 *
 * <p>Guarded by volatile fields, which the control agent alone writes.
 */
public final class Replica {
  /**
   * One adopted configuration. Immutable.
   *
   * @param member this daemon's member id; 0 if it is no member
   * @param mode of this run of the daemon; null if the configuration names another run (P3)
   */
  public record View(
      SetConfig config, SetConfigMessage message, int member, @Nullable MemberMode mode) {
    public static View of(SetConfigMessage message, UUID daemon, long incarnation) throws Outcome {
      SetConfig config = Convert.config(message);
      Member self = config.memberOn(daemon);
      boolean thisRun = self != null && self.incarnation() == incarnation;
      return new View(config, message, self == null ? 0 : self.id(), thisRun ? self.mode() : null);
    }

    public long epoch() {
      return config.epoch();
    }

    /** Whether the log calls this member RW, also in an earlier run. */
    public boolean isReader() {
      return config.readers().stream().anyMatch(reader -> reader.id() == member);
    }

    /** The other members in step that can be reached. */
    public List<Integer> others() {
      return config.readers().stream()
          .map(Member::id)
          .filter(id -> id != member && !address(id).isEmpty())
          .toList();
    }

    /** The other members that can be reached, in any mode. */
    public List<Integer> reachable() {
      return config.members().stream()
          .map(Member::id)
          .filter(id -> id != member && !address(id).isEmpty())
          .toList();
    }

    /** The address of a member, or an empty string. */
    public String address(int id) {
      for (MemberMessage m : message.getMembersList()) {
        if (m.getId() == id) {
          return m.getAddress();
        }
      }
      return "";
    }
  }

  public final long set;

  /** The id of the volume, as certificates of clients name it. */
  public final String volume;

  public final LongAdder objects = new LongAdder();
  public final LongAdder dirty = new LongAdder();
  public final LongAdder pending = new LongAdder();

  /** The total size of the objects, each as of when it was last settled. */
  public final LongAdder bytes = new LongAdder();

  /** What the objects took on the disk when they were last measured; -1 = not known. */
  public final AtomicLong allocatedBytes = new AtomicLong(-1);

  /** Whether they have to be measured again. */
  public final AtomicBoolean spaceChanged = new AtomicBoolean(true);

  public final LongAdder healedBytes = new LongAdder();

  /** What settling still has to compare. */
  public final LongAdder settleLeftBytes = new LongAdder();

  public final MissingObjects missing = new MissingObjects();

  /** Whether damage in the database has failed a listing, which each heal of the set needs. */
  public final AtomicBoolean unlistable = new AtomicBoolean();

  public final HealClaims healClaims = new HealClaims();

  /** Reads, writes and syncs. */
  public final RequestTallies requests = new RequestTallies();

  /** Used by the control agent only. */
  public final RunningHeal heal = new RunningHeal();

  /** Used by the control agent only. */
  public final ScrubState scrub;

  /** Used by the control agent only. */
  public final ScrubProof proof = new ScrubProof();

  /** The objects whose heal keeps failing. Used by the control agent only. */
  public final Stalls stalls = new Stalls();

  /**
   * The term of the newest lockd that has listed the marks (P5). It need not be durable: the next
   * run takes changes only at a new epoch.
   */
  public final AtomicLong sweptTerm = new AtomicLong();

  private volatile View view;
  private volatile long unbrokenEpoch;
  private volatile String note = "";
  private volatile boolean lost;

  public Replica(long set, long volume, View view) {
    this.set = set;
    this.scrub = new ScrubState(set);
    this.volume = Long.toUnsignedString(volume);
    this.view = view;
    this.unbrokenEpoch = view.epoch();
  }

  public View view() {
    return view;
  }

  /** Called by the control agent only. */
  public void become(View adopted) {
    boolean follows = adopted.epoch() == view.epoch() || adopted.epoch() == view.epoch() + 1;
    if (!follows || view.mode() != MemberMode.WO || !view.config().open()) {
      unbrokenEpoch = adopted.epoch();
    }
    view = adopted;
  }

  /** For a WO member, the epoch from which on it has certainly received every write. */
  public long unbrokenEpoch() {
    return unbrokenEpoch;
  }

  /** The last failure, shown to people. */
  public String note() {
    return note;
  }

  public void note(String text) {
    note = text;
  }

  /** Forgets the last failure, unless it tells why objects are still missing. */
  public void onHealed() {
    if (missing.inodes().isEmpty()) {
      note = "";
    }
  }

  /** Whether this member is in step but for this object (I14). */
  public boolean misses(StoredObject object) {
    return object.marks().isMissing() && view.isReader();
  }

  /** Whether this member is in step, but its copy is missing or lost, and so confirms nothing. */
  public boolean lacks(StoredObject object) {
    return object.marks().copy().isUntrusted() && view.isReader();
  }

  /** The state of the object, for a request that was admitted at this epoch. */
  public CopyState copy(StoredObject object, long epoch) {
    RepairState repair = object.repair();
    return new CopyState(
        object.marks(),
        repair.notes(),
        object.bytesState(),
        object.hasAdmitted(),
        repair.isWrittenAt(epoch),
        healClaims.holds(object.key().inode()),
        repair.hasFailedSince(view.config().reopenedEpoch()));
  }

  public void checkWhole(StoredObject object) throws Outcome {
    checkHas(object);
    if (lacks(object)) {
      throw new Outcome(ErrorCode.CORRUPT, "object " + object.key() + " must be settled first");
    }
  }

  public void checkHas(StoredObject object) throws Outcome {
    if (misses(object)) {
      throw new Outcome(ErrorCode.CORRUPT, "object " + object.key() + " is missing here");
    }
  }

  /** Whether the replica's directory is gone. It is neither served nor created anew. */
  public boolean isLost() {
    return lost;
  }

  public void lose(String reason) {
    lost = true;
    note = reason;
  }

  /** STALE_EPOCH if the request's epoch is older than the adopted one, BUSY if it is newer. */
  public View checkEpoch(long epoch) throws Outcome {
    View now = view;
    if (lost) {
      throw new Outcome(ErrorCode.NO_REPLICA, note);
    }
    int order = Long.compareUnsigned(epoch, now.epoch());
    if (order < 0) {
      throw new Outcome(ErrorCode.STALE_EPOCH, "epoch " + epoch + " is older than " + now.epoch());
    }
    if (order > 0) {
      throw new Outcome(ErrorCode.BUSY, "epoch " + epoch + " is not known here yet");
    }
    return now;
  }

  /** Checks that the set is open and this member takes writes. */
  public View checkWriter(long epoch) throws Outcome {
    View now = checkInStep(epoch);
    if (now.mode() == MemberMode.ERR) {
      throw new Outcome(ErrorCode.BUSY, "this member is out of step at epoch " + epoch);
    }
    return now;
  }

  /** Checks that this member is RW at the reader's epoch (I4). */
  public View checkReader(long epoch) throws Outcome {
    View now = checkInStep(epoch);
    if (now.mode() != MemberMode.RW) {
      throw new Outcome(ErrorCode.NOT_READABLE, "this member is " + now.mode());
    }
    return now;
  }

  private View checkInStep(long epoch) throws Outcome {
    View now = checkEpoch(epoch);
    if (!now.config().open()) {
      throw new Outcome(ErrorCode.SET_CLOSED, "the set waits for its members to return");
    }
    if (now.mode() == null) {
      throw new Outcome(ErrorCode.BUSY, "this run of the member is not in step");
    }
    return now;
  }

  /** Updates the counts of marks and objects. */
  public void onMarks(ObjectMarks before, ObjectMarks after) {
    objects.add((after.present() ? 1 : 0) - (before.present() ? 1 : 0));
    dirty.add((after.isSettled() ? 0 : 1) - (before.isSettled() ? 0 : 1));
    pending.add((after.pending().isEmpty() ? 0 : 1) - (before.pending().isEmpty() ? 0 : 1));
    bytes.add(after.size() - before.size());
    spaceChanged.lazySet(true);
  }

  /** A message with only this mark. */
  public static ObjectState.Builder state(@Nullable DirtyMark dirty) {
    ObjectState.Builder state = ObjectState.newBuilder();
    return dirty == null
        ? state
        : state
            .setDirty(true)
            .setDirtyToken(Convert.message(dirty.token()))
            .setDirtyCycle(dirty.cycle());
  }

  /** The state of an object as a message. */
  public static ObjectState.Builder state(
      long inode, ObjectMarks marks, boolean exists, long size) {
    ObjectState.Builder state =
        state(marks.dirty())
            .setInode(inode)
            .setExists(exists)
            .setTombstone(marks.tombstone())
            .setHalfRepaired(marks.healing())
            .setMissing(marks.isMissing())
            .setSize(size)
            .setNewestToken(Convert.message(marks.newest()));
    if (marks.hasLabel()) {
      state.setLabel(marks.label());
    }
    marks
        .pending()
        .forEach((member, mark) ->
            state.addPending(
                PendingMark.newBuilder().setMember(member).setVersion(mark.version())));
    return state;
  }
}
