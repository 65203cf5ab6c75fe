package io.lockstep.simulation.watched;

import com.google.protobuf.ByteString;

/** What the programs of all scenes share. Confined to the simulation. */
final class Stage {
  final Risks risks;
  final Pace pace;
  final boolean namesBehind;
  private int nodes;
  private boolean changed;

  Stage(Risks risks, Pace pace, boolean namesBehind) {
    this.risks = risks;
    this.pace = pace;
    this.namesBehind = namesBehind;
  }

  Node newNode(boolean isDirectory) {
    return new Node((isDirectory ? "directory" : "file") + ++nodes, isDirectory, ByteString.EMPTY);
  }

  /** No two links have the same target. */
  Node newSymlink(int padding) {
    String label = "link" + ++nodes;
    return new Node(label, false, ByteString.copyFromUtf8(label + "/".repeat(padding)));
  }

  void onChanged() {
    changed = true;
  }

  /** Whether a change has returned since the last call. */
  boolean takeChanged() {
    boolean before = changed;
    changed = false;
    return before;
  }
}
