package io.lockstep.fs.vfs;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Clock;
import io.lockstep.core.Times;
import io.lockstep.core.patch.Patch;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.NamesGrant;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** No recall announces an access time, so a mount keeps no attributes for an hour (P61). */
class NamesExpiryTest {
  private static final int DIRECTORIES = 1500;

  private long nowNs;
  private final Clock clock =
      new Clock() {
        @Override
        public long nowNs() {
          return nowNs;
        }

        @Override
        public long wallTimeNs() {
          return nowNs;
        }
      };
  private final List<Request> told = new ArrayList<>();
  private final Names names = new Names(clock, Times.DEFAULT, told::add, null);

  private void renewFor(int seconds) {
    for (int i = 0; i < seconds; i++) {
      nowNs += TimeUnit.SECONDS.toNanos(1);
      names.onRenewed(clock.nowNs(), 1, List.of());
    }
  }

  @Test
  void allLeasesAreGivenBackInPortionsWithinAnHour() {
    renewFor(1);
    NamesGrant grant = NamesGrant.newBuilder().setAsked(true).setFound(true).build();
    for (long inode = 1; inode <= DIRECTORIES; inode++) {
      Attributes directory =
          Attributes.newBuilder().setInode(inode).setType(FileType.DIRECTORY).setNlink(2).build();
      names.cache().onAttributes(names.askAttributes(inode), directory, grant);
    }
    renewFor(45 * 60);
    assertThat(names.entries()).isEqualTo(DIRECTORIES);

    renewFor(10 * 60);
    assertThat(names.entries()).isZero();
    assertThat(told)
        .extracting(request -> request.getReleaseNames().getLeasesCount())
        .containsExactly(1024, DIRECTORIES - 1024);
  }

  @Test
  @Tag("long")
  void cacheThatNeverExpiresIsCaught() {
    Patch.of("io.lockstep.fs.vfs.Names", "cache.expire(due);", "")
        .assertCaughtBy(() -> new NamesExpiryTest().allLeasesAreGivenBackInPortionsWithinAnHour());
  }
}
