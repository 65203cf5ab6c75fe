package io.lockstep.fs.kernel;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.fs.calls.OperationLog.Kind;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class MovedDirectoriesTest {
  private static final long TOP = 1;
  private static final long OLD = 2;
  private static final long NEW = 3;
  private static final long MOVED = 7;
  private static final long OTHER = 8;
  private static final int ME = 100;
  private static final int YOU = 101;

  private boolean mountsBelow;
  private final MovedDirectories directories = new MovedDirectories(3, () -> mountsBelow);

  @BeforeEach
  void kernelKnowsTheOldPlace() {
    assertThat(walk(YOU, OLD, MOVED)).isEqualTo(MOVED);
  }

  /** The requests of a path walk: the parent may be searched, and has the name. */
  private long walk(int thread, long parent, long directory) {
    directories.onRequest(thread, Kind.GETATTR, TOP);
    directories.onRequest(thread, Kind.GETATTR, parent);
    return again(thread, parent, directory);
  }

  private long again(int thread, long parent, long directory) {
    directories.onRequest(thread, Kind.LOOKUP, parent);
    return directories.onFound(thread, parent, directory);
  }

  @Test
  void secondWalkToTheNewPlaceGetsAnAlias() {
    assertThat(walk(ME, NEW, MOVED)).isEqualTo(MOVED);
    long alias = walk(ME, NEW, MOVED);
    assertThat(alias).isNotEqualTo(MOVED);
    assertThat(MovedDirectories.withoutAlias(alias)).isEqualTo(MOVED);
    assertThat(again(ME, NEW, MOVED)).as("the kernel had something else there").isEqualTo(alias);
    long below = again(ME, alias, OTHER);
    assertThat(below - OTHER).as("below an alias").isEqualTo(alias - MOVED);
    assertThat(walk(YOU, NEW, MOVED)).as("the first walk of another thread").isEqualTo(MOVED);
    assertThat(walk(ME, NEW, MOVED)).as("the next system call").isEqualTo(MOVED);
  }

  @Test
  void secondWalkGetsAnAliasOfEveryMovedDirectory() {
    walk(YOU, OLD, OTHER);
    walk(ME, NEW, MOVED);
    assertThat(walk(ME, NEW, MOVED)).isNotEqualTo(MOVED);
    assertThat(walk(ME, NEW, OTHER)).isNotEqualTo(OTHER);
  }

  @Test
  void directoryThatIsUsedInItsNewPlaceWasMovedByTheKernel() {
    for (int i = 0; i < MovedDirectories.USES_UNTIL_KNOWN; i++) {
      assertThat(walk(ME, NEW, MOVED)).isEqualTo(MOVED);
      directories.onRequest(ME, Kind.GETATTR, MOVED);
    }
    assertThat(walk(ME, NEW, MOVED)).isEqualTo(MOVED);
    assertThat(walk(ME, NEW, MOVED)).isEqualTo(MOVED);
  }

  /** The other thread was told of the old place, and its kernel acts on that only now. */
  @Test
  void directoryThatWasUsedOnceMayBeMovedBackByALateThread() {
    walk(ME, NEW, MOVED);
    directories.onRequest(ME, Kind.GETATTR, MOVED);
    directories.onRequest(YOU, Kind.GETATTR, MOVED);
    assertThat(walk(ME, NEW, MOVED)).isEqualTo(MOVED);
    assertThat(walk(ME, NEW, MOVED)).isNotEqualTo(MOVED);
  }

  @Test
  void directoryAndNewParentAreWatchedUntilTheKernelHasMovedIt() {
    assertThat(directories.isWatched(MOVED)).isFalse();
    walk(ME, NEW, MOVED);
    assertThat(directories.isWatched(MOVED)).isTrue();
    assertThat(directories.isWatched(NEW)).isTrue();
    assertThat(directories.isWatched(OLD)).isFalse();
    directories.onRequest(ME, Kind.GETATTR, MOVED);
    assertThat(directories.isWatched(NEW)).isFalse();
  }

  @Test
  void kernelThatAsksTwiceInARowHasNotTriedYet() {
    walk(ME, NEW, MOVED);
    assertThat(again(ME, NEW, MOVED)).isEqualTo(MOVED);
    assertThat(walk(ME, NEW, MOVED)).isNotEqualTo(MOVED);
  }

  @Test
  void anyOtherRequestIsANewSystemCall() {
    walk(ME, NEW, MOVED);
    directories.onRequest(ME, Kind.MKDIR, NEW);
    assertThat(walk(ME, NEW, MOVED)).isEqualTo(MOVED);
  }

  @Test
  void kernelKnowsWhatThisMountMoves() {
    directories.onRenamed(OLD, NEW, MOVED);
    walk(ME, NEW, MOVED);
    assertThat(walk(ME, NEW, MOVED)).isEqualTo(MOVED);
    walk(ME, OLD, MOVED);
    assertThat(walk(ME, OLD, MOVED)).as("moved back by another mount").isNotEqualTo(MOVED);
  }

  @Test
  void thereIsNoAliasThatWouldHideAMount() {
    mountsBelow = true;
    walk(ME, NEW, MOVED);
    assertThat(walk(ME, NEW, MOVED)).isEqualTo(MOVED);
  }

  @Test
  void placesAreBounded() {
    for (long i = 10; i < 13; i++) {
      walk(ME, OLD, i);
    }
    walk(ME, NEW, MOVED);
    assertThat(walk(ME, NEW, MOVED)).as("not looked up for longest").isEqualTo(MOVED);
  }
}
