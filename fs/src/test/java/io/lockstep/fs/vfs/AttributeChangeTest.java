package io.lockstep.fs.vfs;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import org.junit.jupiter.api.Test;

/** Tests which changes of attributes need no entry in the master's log. */
class AttributeChangeTest {
  private static final Caller ROOT = Caller.getDefaultInstance();
  private static final Caller OWNER = Caller.newBuilder().setUid(1000).build();
  private static final Attributes FILE =
      Attributes.newBuilder().setUid(1000).setGid(2000).setMode(0644).build();

  private static AttributeChange same() {
    return new AttributeChange().uid(1000).gid(2000).mode(0644);
  }

  @Test
  void sameOwnerAndModeChangeOnlyTheChangeTime() {
    assertThat(same().changesOnlyCtime(FILE, ROOT)).isTrue();
    assertThat(same().changesOnlyCtime(FILE, OWNER)).isTrue();
  }

  @Test
  void anyOtherValueIsARealChange() {
    assertThat(same().uid(1).changesOnlyCtime(FILE, ROOT)).isFalse();
    assertThat(same().gid(1).changesOnlyCtime(FILE, ROOT)).isFalse();
    assertThat(same().mode(0600).changesOnlyCtime(FILE, ROOT)).isFalse();
    assertThat(same().size(0).changesOnlyCtime(FILE, ROOT)).isFalse();
    assertThat(same().mtimeNow().changesOnlyCtime(FILE, ROOT)).isFalse();
  }

  @Test
  void masterJudgesStrangersAndTakesSetuidAway() {
    assertThat(same().changesOnlyCtime(FILE, OWNER.toBuilder().setUid(7).build())).isFalse();
    Attributes setuid = FILE.toBuilder().setMode(04755).build();
    assertThat(new AttributeChange().uid(1000).changesOnlyCtime(setuid, ROOT)).isFalse();
  }
}
