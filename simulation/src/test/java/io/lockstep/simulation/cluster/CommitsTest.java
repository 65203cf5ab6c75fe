package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.fs.behind.BehindRules;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.Request.BodyCase;
import java.nio.ByteBuffer;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests that a commit, which is a sync and then a change, survives the mount's death (P18). */
class CommitsTest extends BehindCase {
  private static final ByteString JOURNAL = name("journal");
  private static final ByteString DONE = name("done");

  enum Sync {
    FSYNC,
    FDATASYNC,
    SYNC_WRITE,
    DIRECTORY
  }

  enum Commit {
    UNLINK,
    UNLINK_ANOTHER,
    TRUNCATE,
    RENAME,
    LINK,
    MARKER,
    MKDIR,
    SYMLINK,
    CHMOD
  }

  @ParameterizedTest
  @EnumSource
  void eachKindOfCommitSurvives(Commit commit) {
    assertThat(survives(BehindRules.PRODUCTION, Sync.FSYNC, 0, commit)).isTrue();
  }

  @ParameterizedTest
  @EnumSource(names = {"FDATASYNC", "SYNC_WRITE", "DIRECTORY"})
  void eighthChangeAfterEachKindOfSyncSurvives(Sync sync) {
    assertThat(survives(BehindRules.PRODUCTION, sync, 7, Commit.MARKER)).isTrue();
  }

  @Test
  void ninthChangeIsWrittenBehind() {
    assertThat(survives(BehindRules.PRODUCTION, Sync.FSYNC, 8, Commit.MARKER)).isFalse();
  }

  @ParameterizedTest
  @EnumSource(names = {"UNLINK", "CHMOD"})
  void changeOfTheSyncedFileSurvivesBesideABusyProgram(Commit commit) {
    assertThat(survives(BehindRules.PRODUCTION, Sync.FSYNC, 20, commit)).isTrue();
  }

  @Test
  void mutantThatGuardsOnlyTheSyncedFileIsCaught() {
    BehindRules mutant =
        new BehindRules() {
          @Override
          protected boolean mayBeCommit(boolean followsSync, boolean ofSyncedInode) {
            return ofSyncedInode;
          }
        };
    assertThat(survives(mutant, Sync.FSYNC, 0, Commit.MARKER)).isFalse();
  }

  @Test
  void mutantThatOnlyCountsChangesIsCaught() {
    BehindRules mutant =
        new BehindRules() {
          @Override
          protected boolean mayBeCommit(boolean followsSync, boolean ofSyncedInode) {
            return followsSync;
          }
        };
    assertThat(survives(mutant, Sync.FSYNC, 20, Commit.UNLINK)).isFalse();
  }

  /** Whether the second mount sees the commit, if the first one dies right after it. */
  private boolean survives(BehindRules rules, Sync sync, int changesBetween, Commit commit) {
    start(rules);
    run(
        first,
        () -> {
          Files.Created journal =
              first.vfs().files().create(ROOT, directory, JOURNAL, 0644, OpenMode.READ_WRITE);
          writeAndSync(journal.handle(), sync);
          for (int i = 0; i < changesBetween; i++) {
            first.vfs().symlink(ROOT, directory, name("other" + i), DONE);
          }
          // The kernel looks a name up before it changes it.
          commit(commit, first.vfs().lookup(directory, JOURNAL).getInode());
          holding.add(BodyCase.APPLY_CHANGES);
        });
    first.host().crash();
    boolean[] seen = {false};
    run(second, () -> seen[0] = isSeen(commit));
    return seen[0];
  }

  private void writeAndSync(long handle, Sync sync) throws Outcome {
    first.vfs().files().write(handle, 0, ByteBuffer.allocate(10), sync == Sync.SYNC_WRITE);
    switch (sync) {
      case FSYNC, FDATASYNC -> first.vfs().files().fsync(handle, sync == Sync.FSYNC);
      case DIRECTORY -> first.vfs().fsyncDirectory(directory);
      case SYNC_WRITE -> {}
    }
  }

  private void commit(Commit commit, long journal) throws Outcome {
    Vfs vfs = first.vfs();
    switch (commit) {
      case UNLINK -> vfs.unlink(ROOT, directory, JOURNAL);
      case UNLINK_ANOTHER -> vfs.unlink(ROOT, directory, name("link0"));
      case TRUNCATE -> vfs.setAttributes(ROOT, journal, new AttributeChange().size(0));
      case RENAME -> vfs.rename(ROOT, directory, JOURNAL, directory, DONE);
      case LINK -> vfs.link(ROOT, journal, directory, DONE);
      case MARKER -> write("done");
      case MKDIR -> vfs.makeDirectory(ROOT, directory, DONE, 0755);
      case SYMLINK -> vfs.symlink(ROOT, directory, DONE, JOURNAL);
      case CHMOD -> vfs.setAttributes(ROOT, journal, new AttributeChange().mode(0700));
    }
  }

  private boolean isSeen(Commit commit) throws Outcome {
    List<String> names = list(second, directory);
    return switch (commit) {
      case UNLINK -> !names.contains("journal");
      case UNLINK_ANOTHER -> !names.contains("link0");
      case TRUNCATE -> read(second, "journal").isEmpty();
      case RENAME, LINK, MKDIR, SYMLINK -> names.contains("done");
      case MARKER -> names.contains("done") && read(second, "done").equals("done");
      case CHMOD -> second.vfs().lookup(directory, JOURNAL).getMode() == 0700;
    };
  }
}
