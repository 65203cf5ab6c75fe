package io.lockstep.simulation.explore;

import io.lockstep.core.Token;
import io.lockstep.wire.posix.WriterTokens;
import java.util.Comparator;
import java.util.function.Consumer;

/**
 * The leading master with its lockd, as far as one file goes. Models {@code InodeLeases}, {@code
 * MasterSettler} and {@code ObjectSettling}. Changes only while its {@link SizeWorld} is made.
 */
final class SizeMaster {
  /** The next step of settling. */
  private enum Settling {
    /** None is due. */
    NONE,
    /** Seals the members, and makes their copies equal and durable. */
    SEAL,
    /** Logs the length as the size. */
    LOG,
    /** Clears the dirty marks. */
    CLEAR
  }

  private final SizeScene scene;
  private final Runnable onFenced;

  // The log.
  private int size;
  private Token sizeToken = Token.NONE;
  private Token writerToken = Token.NONE;
  private int term = 1;
  private int reopenedEpoch;
  private boolean setOpen = true;

  // The memory of the leader.
  private Token lease = Token.NONE;
  private boolean tainted;
  private Settling settling = Settling.NONE;
  private boolean sweepWanted;

  /** Neither a sweep nor a settling of this term has covered the file. */
  private boolean unswept;

  SizeMaster(SizeScene scene, Runnable onFenced, int size) {
    this.scene = scene;
    this.onFenced = onFenced;
    this.size = size;
  }

  SizeMaster(SizeScene scene, Runnable onFenced, SizeMaster from) {
    this(scene, onFenced, from.size);
    sizeToken = from.sizeToken;
    writerToken = from.writerToken;
    term = from.term;
    reopenedEpoch = from.reopenedEpoch;
    setOpen = from.setOpen;
    lease = from.lease;
    tainted = from.tainted;
    settling = from.settling;
    sweepWanted = from.sweepWanted;
    unswept = from.unswept;
  }

  int size() {
    return size;
  }

  Token writerToken() {
    return writerToken;
  }

  int term() {
    return term;
  }

  int reopenedEpoch() {
    return reopenedEpoch;
  }

  boolean isSetOpen() {
    return setOpen;
  }

  boolean mayGrant() {
    return isFree() && !unswept;
  }

  private boolean isFree() {
    return lease.equals(Token.NONE) && settling == Settling.NONE;
  }

  /** Names each step that the master can take next, after its grace period. */
  void offer(Consumer<Consumer<SizeMaster>> steps) {

    if (!setOpen) {
      steps.accept(SizeMaster::reopen);
      return;
    }
    if (sweepWanted) {
      steps.accept(SizeMaster::sweep);
    }
    if (settling == Settling.SEAL || (unswept && isFree())) {
      // Full disks and broken-off repairs can make any copy the source.
      scene.copies().forEach(source -> steps.accept(master -> master.seal(source)));
    } else if (settling != Settling.NONE) {
      steps.accept(settling == Settling.LOG ? SizeMaster::logLength : SizeMaster::clear);
    }
  }

  // ---- requests of mounts

  Token grant() {
    lease = nextToken();
    return lease;
  }

  void onReclaim(Token token, int grantedEpoch) {
    lease = token;
    if (scene.rules.taintsReported(grantedEpoch, reopenedEpoch)) {
      holdBack();
    }
  }

  void onLeaseEnded(Token token, boolean clean) {
    if (!lease.equals(Token.NONE) && lease.equals(token)) {
      lease = Token.NONE;
      if (!clean || tainted) {
        holdBack();
      }
      tainted = false;
    }
  }

  /** Returns whether the size counts. */
  boolean onSize(Token token, Token writer, int reported) {
    if (token.isOlderThan(sizeToken)) {
      scene.note("its token is too old");
      return false;
    }
    sizeToken = token;
    writerToken = WriterTokens.newer(writerToken, writer);
    size = reported;
    return true;
  }

  // ---- faults

  void onSessionEnded(Token token) {
    onLeaseEnded(token, false);
    sweepWanted = true;
  }

  void onNewLeader() {
    term++;
    lease = Token.NONE;
    tainted = false;
    settling = Settling.NONE;
    sweepWanted = true;
    unswept = true;
  }

  void onAllRestarted() {
    setOpen = false;
    settling = settling == Settling.NONE ? settling : Settling.SEAL;
  }

  // ---- recovery

  private void reopen() {
    scene.tell("lockd gets the dirty files, and the set opens");
    if (scene.isDirty()) {
      holdBack();
    }
    setOpen = true;
    reopenedEpoch++;
  }

  private void sweep() {
    scene.tell("lockd has the members list their dirty files");
    scene.members.replaceAll(member -> member.swept(term));
    onFenced.run();
    sweepWanted = false;
    unswept = false;
    if (scene.isDirty() && isFree()) {
      holdBack();
    }
  }

  private void holdBack() {
    if (isFree()) {
      settling = Settling.SEAL;
      scene.note("the file is to be settled");
    } else if (settling == Settling.NONE) {
      tainted = scene.rules.taintsHolders();
      scene.note(tainted ? "the lease will end unclean" : "lockd trusts the holder");
    }
  }

  private void seal(String source) {
    scene.tell("the master seals the members, and they settle on '%s'", source);
    Token seal = nextToken();
    boolean copies = scene.isDirty();
    scene.members.replaceAll(member -> (copies ? member.holding(source) : member).sealed(seal));
    onFenced.run();
    settling = Settling.LOG;
  }

  private void logLength() {
    SizeMember source = scene.members.getFirst();
    int length = source.bytes().length();
    if (scene.rules.logsSettledSize(scene.isDirty(), size, length)) {
      Token writer =
          scene.members.stream()
              .map(SizeMember::dirtyToken)
              .max(Comparator.naturalOrder())
              .orElseThrow();
      Token token = scene.rules.settlingToken(source.marks().newest(), writer);
      scene.tell("settling logs size %s under token %s", length, token);
      onSize(token, writer, length);
    } else {
      scene.tell("settling finds the size right, and logs nothing");
    }
    settling = Settling.CLEAR;
  }

  private void clear() {
    scene.tell("settling clears the dirty marks");
    scene.members.replaceAll(SizeMember::clearedByMaster);
    settling = Settling.NONE;
    unswept = false;
  }

  private Token nextToken() {
    return new Token(term, scene.nextSerial());
  }

  void addTo(SizeKey key) {
    key.part('l').add(size).addFence(sizeToken).add(setOpen);
    key.add(lease).add(tainted).add(settling).add(sweepWanted).add(unswept);
  }
}
