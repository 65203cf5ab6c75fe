package io.lockstep.simulation.explore;

import java.util.List;
import java.util.TreeSet;

/**
 * The contents that programs may find in the file. They follow from the results of calls, and from
 * no size or token. Immutable.
 *
 * @param now what a reader may find
 * @param afterPowerCut each content since the last sync
 */
record SizePromise(List<String> now, List<String> afterPowerCut) {
  static SizePromise synced(String content) {
    return new SizePromise(List.of(content), List.of(content));
  }

  SizePromise onConfirmed(SizeChange change) {
    return new SizePromise(withResults(List.of(), change), withResults(afterPowerCut, change));
  }

  /** The change may have happened or not. */
  SizePromise onFailed(SizeChange change) {
    return new SizePromise(withResults(now, change), withResults(afterPowerCut, change));
  }

  SizePromise onSynced() {
    return new SizePromise(now, now);
  }

  SizePromise onPowerCut() {
    return new SizePromise(afterPowerCut, afterPowerCut);
  }

  /** A reader ends all doubt: a failed change must not happen later. */
  SizePromise onRead(String content) {
    return new SizePromise(List.of(content), afterPowerCut);
  }

  boolean isCertain() {
    return now.size() == 1;
  }

  private List<String> withResults(List<String> contents, SizeChange change) {
    TreeSet<String> all = new TreeSet<>(contents);
    now.forEach(content -> all.add(change.meantFor(content)));
    return List.copyOf(all);
  }

  @Override
  public String toString() {
    return "'" + String.join("' or '", now) + "'";
  }
}
