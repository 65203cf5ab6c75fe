package io.lockstep.simulation.cluster;

import io.lockstep.core.patch.Patch;

/** Each breaks one of the rules that make the pieces of a large file act as one (P26). */
public enum SegmentMutant {
  HEAD_SIZE_CUTS_FILE(
      Patch.of(
          "io.lockstep.metadata.namespace.Refresh",
          "if (inode.isSegment()) {",
          """
          if (inode.hasLayout() && !inode.isSegment()) {
            inode.change().getLayoutBuilder().setFloor(update.getSize()).setTail(0);
          } else if (inode.isSegment()) {\
          """)),
  SEGMENT_MOVES_TOKEN(
      Patch.of(
          "io.lockstep.metadata.namespace.Segments",
          "passTimes(segment.attributes(), file);",
          """
          passTimes(segment.attributes(), file);
          file.change().setSizeToken(segment.attributes().getSizeToken());\
          """)),
  /** The token of a layout is checked twice, so a mutant must pass both checks. */
  TAKES_OLD_TOKEN(
      Patch.of(
          "io.lockstep.metadata.namespace.Segments",
          "return ErrorCode.STALE_TOKEN;",
          "file.change().clearSizeToken();")),
  HIDES_CHANGES(
      Patch.of(
          "io.lockstep.metadata.namespace.Segments",
          "setTailSize(segment.size()); }",
          "setTailSize(segment.size()); } if (true) return;")),
  IGNORES_TAIL(
      Patch.of(
          "io.lockstep.metadata.namespace.Namespace",
          "new SegmentRows(state).at(file.getInode(), file.getLayout().getTail())",
          "null")),
  COUNTS_ONLY_BYTES(
      Patch.of(
          "io.lockstep.metadata.server.sets.Growth",
          "chosen.ifPresent(set -> promised",
          "if (false) chosen.ifPresent(set -> promised")),
  FREEZES_SEGMENTS(
      Patch.of(
          "io.lockstep.lockd.lease.InodeLeases",
          "writer.segment && book.cuts.isAwaited()",
          "false")),
  WAITS_SILENTLY(
      Patch.of("io.lockstep.replication.segments.Holds", "if (!pages.isEmpty())", "if (false)")),
  UNSYNCED_FLOOR(
      Patch.of(
              "io.lockstep.replication.segments.Reshape",
              "file.await(done -> head.syncs().sync(",
              "if (false) file.await(done -> head.syncs().sync(")
          .and(
              "file.await(done -> file.written().sync(",
              "if (false) file.await(done -> file.written().sync(")),
  NO_TRIM(
      Patch.of(
          "io.lockstep.replication.segments.Reshape",
          "resize(base, size - base); } persist(size);",
          "} persist(size);")),
  CUTS_BEFORE_LABEL(
      Patch.of(
          "io.lockstep.replication.segments.Reshape",
          "log(withoutTail(layout.size()), NOTHING); } boolean cuts",
          "} boolean cuts")),
  DROPS_WITH_BYTES(
      Patch.of("io.lockstep.replication.segments.Reshape", "resize(next.getOffset(), 0);", "")),
  UNMARKED_LAYOUT(
      Patch.of(
          "io.lockstep.replication.writes.SetLayout",
          "head.cycles().transact(",
          "send(start); if (false) head.cycles().transact(")),
  RELEASES_FILE_FIRST(
      Patch.of(
          "io.lockstep.replication.segments.FileParts",
          "written.release(_ -> then.run());",
          "then.run(); if (false) written.release(_ -> then.run());")),
  RELEASES_UNSYNCED(
      Patch.of(
          "io.lockstep.replication.segments.WrittenSegments",
          "== 0 || segment.buffer().isSizeLeftToMembers()",
          "== 0 || true")),
  CLOSES_UNSYNCED(
      Patch.of(
          "io.lockstep.replication.segments.SegmentedFile",
          "if (parts.written().any(segment -> segment.unsyncedEpoch()",
          "if (false) if (parts.written().any(segment -> segment.unsyncedEpoch()")),
  SETTLES_HEAD_ALONE(
      Patch.of(
          "io.lockstep.metadata.server.sets.MasterSettler",
          "segments.await(inode,",
          "segments.await(0,")),
  KEEPS_LOSSES(
      Patch.of(
              "io.lockstep.replication.segments.WrittenSegments",
              "onUncleanEnd() { if (exclusive)",
              "onUncleanEnd() { if (false)")
          .and("onLoss(ErrorCode code) { head.onSegmentLoss(code);", "onLoss(ErrorCode code) {"));

  private final Patch patch;

  SegmentMutant(Patch patch) {
    this.patch = patch;
  }

  public Patch patch() {
    return patch;
  }

  public void run(Patch.Scenario scenario) {
    patch.run(scenario);
  }
}
