package io.lockstep.simulation.cluster;

import io.lockstep.core.SegmentRules;
import io.lockstep.core.SizeRules;
import io.lockstep.core.patch.Patch;

/** Each is a patch, or turns one of the {@link SegmentRules} around. */
public enum SegmentMutant {
  HEAD_SIZE_CUTS_FILE(
      Patch.of(
          "io.lockstep.metadata.namespace.Refresh",
          "if (inode.isSegment()) {",
          """
          if (inode.hasLayout() && !inode.isSegment()) {
            inode.change().getLayoutBuilder().setFloor(update.getSize()).setTail(0);
          } else if (inode.isSegment()) {""")),
  SEGMENT_MOVES_TOKEN(
      Patch.of(
          "io.lockstep.metadata.namespace.Segments",
          "passTimes(segment.attributes(), file);",
          """
          passTimes(segment.attributes(), file);
          file.change().setSizeToken(segment.attributes().getSizeToken());""")),
  /** The token of a layout is checked twice, so a mutant must pass both checks. */
  TAKES_OLD_TOKEN(
      Patch.of(
          "io.lockstep.metadata.namespace.Segments",
          "return ErrorCode.STALE_TOKEN;",
          "file.change().clearSizeToken();")),
  HIDES_CHANGES,
  IGNORES_TAIL,
  COUNTS_ONLY_BYTES,
  FREEZES_SEGMENTS,
  WAITS_SILENTLY,
  UNSYNCED_FLOOR,
  NO_TRIM,
  CUTS_BEFORE_LABEL,
  DROPS_WITH_BYTES,
  UNMARKED_LAYOUT,
  RELEASES_FILE_FIRST,
  RELEASES_UNSYNCED,
  CLOSES_UNSYNCED,
  SETTLES_HEAD_ALONE,
  KEEPS_LOSSES;

  private final Patch patch;

  SegmentMutant() {
    this(null);
  }

  SegmentMutant(Patch patch) {
    this.patch = patch;
  }

  /** Runs a scenario that uses {@link #variants}, with the patch if there is one. */
  public void run(Patch.Scenario scenario) throws Exception {
    if (patch == null) {
      scenario.run();
    } else {
      patch.run(scenario);
    }
  }

  public Variants variants() {
    SegmentRules rules = new Rules(this);
    return PlantedSizeRules.variants(
        new SizeRules() {
          @Override
          public SegmentRules segments() {
            return rules;
          }
        });
  }

  private static final class Rules extends SegmentRules {
    private final SegmentMutant mutant;

    Rules(SegmentMutant mutant) {
      this.mutant = mutant;
    }

    @Override
    public boolean countsChanges() {
      return mutant != HIDES_CHANGES;
    }

    @Override
    public boolean awaitsTail() {
      return mutant != IGNORES_TAIL;
    }

    @Override
    public boolean countsPromisedBytes() {
      return mutant != COUNTS_ONLY_BYTES;
    }

    @Override
    public boolean grantsDuringFreeze() {
      return mutant != FREEZES_SEGMENTS;
    }

    @Override
    public boolean announcesWaits() {
      return mutant != WAITS_SILENTLY;
    }

    @Override
    public boolean syncsBeforeFloor() {
      return mutant != UNSYNCED_FLOOR;
    }

    @Override
    public boolean trimsBeforeTail() {
      return mutant != NO_TRIM;
    }

    @Override
    public boolean labelsCutFirst() {
      return mutant != CUTS_BEFORE_LABEL;
    }

    @Override
    public boolean emptiesBeforeDrop() {
      return mutant != DROPS_WITH_BYTES;
    }

    @Override
    public boolean marksLayoutChange() {
      return mutant != UNMARKED_LAYOUT;
    }

    @Override
    public boolean releasesSegmentsFirst() {
      return mutant != RELEASES_FILE_FIRST;
    }

    @Override
    public boolean syncsBeforeRelease() {
      return mutant != RELEASES_UNSYNCED;
    }

    @Override
    public boolean syncsAtClose() {
      return mutant != CLOSES_UNSYNCED;
    }

    @Override
    public boolean awaitsSettling() {
      return mutant != SETTLES_HEAD_ALONE;
    }

    @Override
    public boolean sharesLosses() {
      return mutant != KEEPS_LOSSES;
    }
  }
}
