package io.lockstep.simulation.explore;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.SizeRules;
import io.lockstep.core.Token;
import io.lockstep.storage.marks.Decision;
import io.lockstep.storage.marks.DirtyMark;
import io.lockstep.storage.marks.MarkRules;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.marks.WriteContext;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/**
 * One member in step, with its copy of the file and the changes that are on their way to it. Models
 * {@code ChangeOperation}; {@link MarkRules} decides about the marks. Immutable.
 *
 * @param versions of the bytes since their last sync, oldest first; a power cut leaves any of them
 * @param residue whether an earlier run has left the dirty mark
 * @param sweptTerm of the newest lockd that has listed the marks
 */
record SizeMember(
    List<String> versions,
    ObjectMarks marks,
    boolean residue,
    int sweptTerm,
    List<SizeChange> incoming) {
  private static final MarkRules MARKS = MarkRules.DEFAULT;

  static SizeMember of(String bytes) {
    return new SizeMember(List.of(bytes), ObjectMarks.NONE, false, 0, List.of());
  }

  String bytes() {
    return versions.getLast();
  }

  boolean isDirty() {
    return marks.dirty() != null;
  }

  Token dirtyToken() {
    return isDirty() ? marks.dirty().token() : Token.NONE;
  }

  SizeMember expecting(SizeChange change) {
    return new SizeMember(versions, marks, residue, sweptTerm, plus(incoming, change));
  }

  SizeMember without(Predicate<SizeChange> gone) {
    List<SizeChange> rest = incoming.stream().filter(gone.negate()).toList();
    return new SizeMember(versions, marks, residue, sweptTerm, rest);
  }

  ErrorCode answer(SizeChange change, SizeRules rules) {
    if (rules.isFenced(change.term(), sweptTerm)) {
      return ErrorCode.BUSY;
    }
    if (decide(change) instanceof Decision.Refuse refuse) {
      return refuse.code();
    }
    boolean taken = !isFirst(change) || rules.takesFirstChange(bytes().length(), change.size());
    return taken ? ErrorCode.OK : ErrorCode.WRONG_SIZE;
  }

  /** Makes a change whose {@link #answer} is OK. */
  SizeMember changed(SizeChange change, SizeRules rules) {
    // Every change of the model resizes the file.
    boolean syncs = isFirst(change) && rules.syncsBeforeFirstChange(versions.size() > 1);
    List<String> next = plus(syncs ? List.of(bytes()) : versions, change.appliedTo(bytes()));
    return new SizeMember(next, decide(change).admitted(), residue, sweptTerm, incoming);
  }

  SizeMember synced() {
    return holding(bytes());
  }

  /** Has these bytes, durably. */
  SizeMember holding(String bytes) {
    return new SizeMember(List.of(bytes), marks, residue, sweptTerm, incoming);
  }

  SizeMember sealed(Token token) {
    ObjectMarks next = MARKS.onSeal(marks, token, List.of(), 0).admitted();
    return new SizeMember(versions, next, residue, sweptTerm, incoming);
  }

  SizeMember swept(int term) {
    return new SizeMember(versions, marks, residue, term, incoming);
  }

  SizeMember clearedByMount(DirtyMark mark) {
    return residue ? this : cleared(mark);
  }

  SizeMember clearedByMaster() {
    return isDirty() ? cleared(marks.dirty()) : this;
  }

  /** The new run refuses all that was sent at the old epoch (P3). */
  SizeMember restartedWith(String bytes) {
    return new SizeMember(List.of(bytes), marks, isDirty(), 0, List.of());
  }

  private SizeMember cleared(DirtyMark mark) {
    ObjectMarks next = MARKS.onClearDirty(marks, mark.token(), mark.cycle(), List.of()).admitted();
    return new SizeMember(versions, next, residue && next.dirty() != null, sweptTerm, incoming);
  }

  private boolean isFirst(SizeChange change) {
    return marks.newest().isOlderThan(change.mark().token());
  }

  private Decision decide(SizeChange change) {
    DirtyMark mark = change.mark();
    return MARKS.onWrite(
        marks, new WriteContext(mark.token(), mark.cycle(), 0, 0, List.of()), true);
  }

  /** Adds the element, or moves it to the end. */
  private static <T> List<T> plus(List<T> list, T last) {
    List<T> all = new ArrayList<>(list);
    all.remove(last);
    all.add(last);
    return List.copyOf(all);
  }

  void addTo(SizeKey key, int term, boolean powerMayFail) {
    key.part('c').add(powerMayFail ? versions : List.of(bytes()));
    key.addNewest(marks.newest()).add(marks.dirty()).add(residue);
    for (SizeChange change : incoming) {
      change.addTo(key.add(change.term() < sweptTerm).add(change.term() < term));
    }
  }

  @Override
  public String toString() {
    return "'" + bytes() + (isDirty() ? "'*" : "'");
  }
}
