package io.lockstep.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.replication.writes.SizeOwner;
import io.lockstep.simulation.cluster.Variants;
import io.lockstep.simulation.faults.Fault;
import io.lockstep.simulation.work.WatchedWork;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The seeds of the hunt that watch all caches. */
class CacheWatchTest {
  private static final Seeds HEALTHY = Seeds.with(Feature.HEALTHY).and(Recipe::hasShippedSettings);

  /** Each has the words in which the watcher objects. */
  enum Mutant {
    EMPTY_FILE(
        "size from the cache .* shows 0,",
        Patch.of(
                SizeOwner.class,
                "else if (owner == Owner.MOUNT) { handBack(Owner.MASTER);",
                "else if (owner == Owner.MOUNT) { shared.ownershipEnds().add(buffer.inode()); owner = Owner.MASTER;")
            .and(
                "released.complete(null);",
                "shared.attributesListener().accept(buffer.inode()); released.complete(null);")),
    TIMES("mtime from the cache", Patch.of(SizeOwner.class, "handBack(owner);", "")),
    MODE(
        "mode from the cache",
        Patch.of(
            "io.lockstep.fs.vfs.NameChanges",
            "cache.onChanged(pending, reply.getAttributes().getAttributes(), grant)",
            "cache.onRefused(pending)")),
    LINK_COUNT(
        "(link count|ctime) from the cache",
        Patch.of(
            "io.lockstep.metadata.namespace.AffectedDirectories",
            "directories.addAll(rows.parents(after.getInode()));",
            "")),
    OTHER_NAME(
        "(mode|[amc]time) from",
        Patch.of(
            "io.lockstep.metadata.namespace.AffectedDirectories",
            "case SET_ATTRIBUTES -> attributes(",
            "case SET_ATTRIBUTES -> attributes(reply.getAttributes().getAttributes().getParentsCount() > 0 ? null : ")),
    XATTRS(
        "(xattr|ctime) from the cache",
        Patch.of(
            "io.lockstep.metadata.namespace.AffectedDirectories",
            "case SET_XATTR -> attributes(rows.inode(mutation.getSetXattr().getInode()));",
            "")),
    ABSENT_XATTRS(
        "xattr from",
        Patch.of("io.lockstep.metadata.namespace.Rows", "shown, inode.xattrBytes(),", "shown, 0,")),
    QUEUED_XATTR(
        "xattr from getxattr",
        Patch.of(
            "io.lockstep.metadata.server.names.Queries",
            "namespace.covering(state, request.getGetXattr().getInode())",
            "Set.of()")),
    REPLACED_LINK(
        "(name|[mc]time|link count) from",
        Patch.of(
            "io.lockstep.metadata.namespace.AffectedDirectories",
            "case REMOVE_ENTRY -> {",
            "case REMOVE_ENTRY -> { if (reply.getRemoveEntry().getAttributes().getType()"
                + " == io.lockstep.wire.message.FileType.SYMLINK) { break; }")),
    TARGET(
        "target from",
        Patch.of(
            "io.lockstep.fs.vfs.WriteBehind",
            "made, 0, asked.getSymlinkTarget()",
            "made, 0, asked.getName()")),
    TIMES_BEHIND(
        "[am]time from",
        Patch.of(
            "io.lockstep.fs.vfs.AttributesBehind",
            ".setSizeToken(file.getSizeToken())",
            ".clearMtime()")),
    NAMES(
        "name from the cache",
        Patch.of("io.lockstep.fs.names.MutationResults", "known.listing = null;", "")),
    BYTES(
        "bytes from the cache",
        Patch.of("io.lockstep.replication.reads.QuickRead", "kept.version == version", "true")),
    SEGMENTS(
        "bytes from the cache",
        Patch.of("io.lockstep.replication.segments.PieceReader", "at - place.offset()", "at")),
    KERNEL_ATTRIBUTES(
        "(size|mtime) from the kernel",
        Patch.of(
            "io.lockstep.fs.names.KernelCachedAttributes", "outdated.put(inode, ++last);", "")),
    KERNEL_PAGES(
        "bytes from the kernel",
        Patch.of(
            "io.lockstep.replication.client.FileTable",
            "dropper.drop(inode, waiting, dropped);",
            "dropped.run();"));

    final String objection;

    @SuppressWarnings("ImmutableEnumChecker") // A patch is immutable.
    final Patch patch;

    Mutant(String objection, Patch patch) {

      this.objection = objection;
      this.patch = patch;
    }
  }

  @Test
  void seedWithFaultsPasses() {
    long seed =
        Seeds.of(Workload.WATCHED_FILES)
            .and(recipe -> recipe.faults().contains(Fault.STORM))
            .firstSeed();

    assertThat(Seeds.assertPasses(seed).faultsHappened()).isPositive();
  }

  @Test
  @Tag("long")
  void lookingChangesNothing() {
    long seed = HEALTHY.and(recipe -> recipe.has(Feature.SEGMENTS)).firstSeed();
    Simulation alone = new Simulation(Swarm.recipe(seed), Variants.production());
    alone.part(WatchedWork.Board.class).orElseThrow().ignoreCaches();

    assertThat(Seeds.assertPasses(seed).traceHash()).isEqualTo(alone.run(note -> {}).traceHash());
  }

  @ParameterizedTest
  @EnumSource
  @Tag("long")
  void watcherSeesEachKindOfWrongAnswer(Mutant mutant) {
    long first =
        switch (mutant) {
          case BYTES, TIMES -> 64;
          case MODE -> 144;
          case KERNEL_ATTRIBUTES -> 146;
          case KERNEL_PAGES -> 996;
          case QUEUED_XATTR -> 146;
          case LINK_COUNT, REPLACED_LINK -> 422;
          case OTHER_NAME -> 2408;
          default -> 1;
        };
    HEALTHY
        .from(first)
        .and(recipe -> mutant != Mutant.SEGMENTS || recipe.has(Feature.SEGMENTS))
        .showing("wrong " + mutant.objection)
        .assertFind(mutant, mutant.patch);
  }
}
