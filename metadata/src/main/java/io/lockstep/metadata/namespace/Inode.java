package io.lockstep.metadata.namespace;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Token;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileLayout;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.FormerTimes;
import io.lockstep.wire.message.InodeRecord;
import io.lockstep.wire.message.SetAttributes;
import io.lockstep.wire.message.Timestamp;
import io.lockstep.wire.posix.AccountIds;
import io.lockstep.wire.posix.AttributeUpdate;
import io.lockstep.wire.posix.ChangeTimes;
import io.lockstep.wire.posix.InodeFlags;
import io.lockstep.wire.posix.Inodes;
import io.lockstep.wire.posix.Layouts;
import io.lockstep.wire.posix.Positions;

/** An inode record that was read or is being created. Confined to one query or {@link Change}. */
final class Inode {
  private InodeRecord.Builder record;
  private Attributes.Builder attributes;
  private boolean changed;
  private boolean ctimeDistrusted;
  private long distrustedAtNs;

  Inode(InodeRecord.Builder record) {
    this.record = record;
    this.attributes = record.getAttributesBuilder();
  }

  static Inode decode(byte[] value) {
    try {
      InodeRecord record = InodeRecord.parseFrom(value);
      Check.that(
          record.getFormat() == KeyLayout.FORMAT, "inode record of format %d", record.getFormat());
      return new Inode(record.toBuilder());
    } catch (InvalidProtocolBufferException e) {
      throw Check.unreachable("inode record does not parse: %s", e.getMessage());
    }
  }

  byte[] encode() {
    return record.build().toByteArray();
  }

  /** As programs see them: with the size and blocks of all pieces. */
  Attributes attributes() {
    return Layouts.whole(attributes.build());
  }

  boolean isSegment() {
    return attributes.getSegment();
  }

  boolean hasLayout() {
    return attributes.hasLayout();
  }

  FileLayout layout() {
    return attributes.getLayout();
  }

  long id() {
    return attributes.getInode();
  }

  long volume() {
    return attributes.getVolume();
  }

  long set() {
    return attributes.getSet();
  }

  FileType type() {
    return attributes.getType();
  }

  boolean isDirectory() {
    return type() == FileType.DIRECTORY;
  }

  boolean isRegular() {
    return type() == FileType.REGULAR;
  }

  boolean isVolumeRoot() {
    return record.getVolumeRoot();
  }

  /** Whether it has no name. It then lives only as long as a session has it open. */
  boolean isDead() {
    return attributes.getNlink() == 0;
  }

  /** Whether it was made without a name, and has had none since. */
  boolean isTemporary() {
    return record.getTemporary();
  }

  void setTemporary(boolean value) {
    changed = true;
    record.setTemporary(value);
  }

  /** Whether a restore has not found this kept object unchanged (P34). */
  boolean isDoubted() {
    return record.getDoubted();
  }

  void doubt() {
    changed = true;
    record.setDoubted(true);
  }

  int mode() {
    return attributes.getMode();
  }

  InodeFlags flags() {
    return InodeFlags.of(attributes);
  }

  int uid() {
    return attributes.getUid();
  }

  int gid() {
    return attributes.getGid();
  }

  long tag() {
    return attributes.getTag();
  }

  int nlink() {
    return attributes.getNlink();
  }

  /** Of a regular file: the length of its own object. */
  long size() {
    return attributes.getSize();
  }

  Token sizeToken() {
    return Convert.token(attributes.getSizeToken());
  }

  ByteString symlinkTarget() {
    return record.getSymlinkTarget();
  }

  long entries() {
    return record.getEntries();
  }

  long lastPosition() {
    return record.getLastPosition();
  }

  int xattrNameBytes() {
    return record.getXattrNameBytes();
  }

  int xattrBytes() {
    return record.getXattrBytes();
  }

  /** The part of {@link #xattrBytes} that counts as usage of the volume (P47). */
  int xattrCharge() {
    return record.getXattrCharge();
  }

  /** The bytes of its own object: those allocated, or the size if unknown. */
  long objectBytes() {
    return attributes.hasAllocated() ? attributes.getAllocated() : size();
  }

  /**
   * The bytes on storage daemons that count as usage of the volume. Those of a segment count in its
   * file, while it has one.
   */
  long usageBytes() {
    return !isRegular() || (isSegment() && !isDead()) ? 0 : objectBytes() + layout().getAllocated();
  }

  Usage usage() {
    return new Usage(isSegment() ? 0 : 1, usageBytes() + xattrCharge());
  }

  /** The part of {@link #usage} that does not count against the quota. */
  Usage exempt() {
    long cutBytes = layout().getRest().getAllocated();
    return record.hasExemptBytes()
        ? new Usage(
            usage().inodes(),
            Math.min(Math.max(cutBytes, record.getExemptBytes()), usage().bytes()))
        : new Usage(0, cutBytes);
  }

  /** What it adds to its accounts. */
  Charge charge() {
    return new Charge(AccountIds.of(attributes), usage().minus(exempt()));
  }

  /** Exempts the present bytes. What a program adds to a deleted file counts again. */
  void becomeExempt() {
    changed = true;
    record.setExemptBytes(usage().bytes());
  }

  void endExemption() {
    changed = true;
    record.clearExemptBytes();
  }

  boolean isChanged() {
    return changed;
  }

  /** The attributes, to be changed by the caller. Marks the record as changed. */
  Attributes.Builder change() {
    changed = true;
    return attributes;
  }

  void changedAt(Timestamp now) {
    Inodes.changedAt(change(), now);
    maybeReplaceCtime(now);
  }

  Timestamp ctime() {
    return attributes.getCtime();
  }

  /** A wrong clock has left the ctime in the future, so a change may take it back (P27). */
  void distrustCtime(long nowNs) {
    distrustedAtNs = nowNs;
    ctimeDistrusted = true;
  }

  void maybeReplaceCtime(Timestamp time) {
    if (ctimeDistrusted) {
      ctimeDistrusted = false;
      change().setCtime(time);
    }
  }

  /** Executes chmod, chown, utimens and truncate. */
  ErrorCode update(SetAttributes asked, Timestamp now) {
    AttributeUpdate update = new AttributeUpdate(attributes, asked);
    ErrorCode code = update.check();
    Timestamp atime = attributes.getAtime();
    Timestamp mtime = attributes.getMtime();
    if (code.isOk() && update.apply(now)) {
      changed = true;
      maybeReplaceCtime(now);
      if (asked.hasFormerTimes()) {
        keepLaterTimes(asked, atime, mtime);
      } else if (asked.hasMtime() || asked.getMtimeNow() || asked.hasSize()) {
        setMtime(
            attributes.getMtime(), asked.hasMtime() ? Convert.token(asked.getToken()) : Token.NONE);
      }
    }
    return code;
  }

  /**
   * Ends a utimens that was written behind. Of these times from before it, those stay that a later
   * writer has reported (P18).
   */
  private void keepLaterTimes(SetAttributes asked, Timestamp atime, Timestamp mtime) {
    FormerTimes former = asked.getFormerTimes();
    Token known = Convert.token(former.getSizeToken());
    boolean overtaken = known.isOlderThan(sizeToken());
    if (overtaken && !atime.equals(former.getAtime())) {
      attributes.setAtime(atime);
    }
    if (overtaken && (!mtime.equals(former.getMtime()) || known.isOlderThan(mtimeChosenUnder()))) {
      attributes.setMtime(mtime);
    } else if (asked.hasMtime() || asked.getMtimeNow()) {
      // It outlasts the settling of earlier writes, and of no later one.
      setMtime(attributes.getMtime(), known);
    }
  }

  /**
   * Sets the ctime that the holder of the lease reports, which may be late. If the master has
   * changed the inode since, the newer ctime stays. The holder shows that one, too.
   */
  void wasChangedAt(Timestamp time) {
    // A write from before the clock was set back must not undo the ctime of a later chmod.
    if (!ChangeTimes.isInFuture(Convert.nanos(time), distrustedAtNs)) {
      maybeReplaceCtime(time);
    }
    if (Convert.nanos(time) > Convert.nanos(attributes.getCtime())) {
      change().setCtime(time);
    }
  }

  /**
   * @param chosenUnder the lease under which an application chose this time; NONE if it is the time
   *     of a change
   */
  void setMtime(Timestamp time, Token chosenUnder) {
    change().setMtime(time);
    if (chosenUnder.equals(Token.NONE)) {
      record.clearMtimeChosenUnder();
    } else {
      record.setMtimeChosenUnder(Convert.message(chosenUnder));
    }
  }

  Token mtimeChosenUnder() {
    return Convert.token(record.getMtimeChosenUnder());
  }

  /**
   * @param known whether the holder reported the bytes; else they are derived from the size
   */
  void setAllocated(boolean known, long bytes) {
    if (known) {
      change().setAllocated(bytes);
    } else {
      change().clearAllocated();
    }
  }

  void becomeVolumeRoot() {
    changed = true;
    record.setVolumeRoot(true);
  }

  void setSymlinkTarget(ByteString target) {
    record.setSymlinkTarget(target);
  }

  void setNlink(int nlink) {
    Check.that(nlink >= 0, "inode %d would have %d links", id(), nlink);
    change().setNlink(nlink);
  }

  void addEntries(int count) {
    long entries = record.getEntries() + count;
    Check.that(entries >= 0, "directory %d would have %d entries", id(), entries);
    changed = true;
    record.setEntries(entries);
  }

  void clearEntries() {
    changed = true;
    record.setEntries(0);
  }

  /** The next position of a new entry, or 0 if all were used. */
  long nextPosition() {
    long next = Positions.after(record.getLastPosition());
    if (next > 0) {
      changed = true;
      record.setLastPosition(next);
    }
    return next;
  }

  void addXattrBytes(int nameBytes, int bytes) {
    changed = true;
    record
        .setXattrNameBytes(record.getXattrNameBytes() + nameBytes)
        .setXattrBytes(record.getXattrBytes() + bytes);
    record.setXattrCharge(Math.min(xattrCharge(), xattrBytes()));
  }

  /** All its xattrs count from now on, also those that were set below feature level 6. */
  void chargeXattrs() {
    changed = true;
    record.setXattrCharge(xattrBytes());
  }

  /** Takes over everything from another inode but its number. */
  void becomeLike(Inode other) {
    long id = id();
    record = other.record.clone();
    attributes = record.getAttributesBuilder();
    change().setInode(id);
  }
}
