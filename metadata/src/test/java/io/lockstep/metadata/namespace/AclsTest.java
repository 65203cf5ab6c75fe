package io.lockstep.metadata.namespace;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.Build;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ConfigureVolume;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.RaiseLevel;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetAttributes;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests what no kernel shows: the switch of a volume, and lists that a kernel would not send. */
class AclsTest {
  private static final String HEAD = "02000000" + "01000600ffffffff";
  private static final String USER = "0200040001000000";
  private static final String GROUP = "04000000ffffffff";
  private static final String MASK = "10000400ffffffff";
  private static final String OTHERS = "20000000ffffffff";

  private final LoggedVolume volume = new LoggedVolume();

  @BeforeEach
  void raiseLevel() {
    Tree.ok(
        volume.log(
            LoggedVolume.entry()
                .setRaiseLevel(RaiseLevel.newBuilder().setLevel(FeatureLevel.SECOND))));
  }

  private ErrorCode turn(boolean on) {
    ConfigureVolume.Builder change = ConfigureVolume.newBuilder().setName(LoggedVolume.NAME);
    change.getOptionsBuilder().setAcl(on);
    return Replies.code(volume.log(LoggedVolume.entry().setConfigureVolume(change)));
  }

  private Reply mount(long formerSession) {
    OpenSession.Builder open =
        OpenSession.newBuilder()
            .setVolume(LoggedVolume.NAME)
            .setVersion(Build.current("new").text())
            .setFormerSession(formerSession);
    return volume.log(LoggedVolume.entry().setOpenSession(open));
  }

  private ErrorCode set(String hex) {
    SetAttributes.Builder set =
        SetAttributes.newBuilder().setInode(volume.root).setAccessAcl(ByteString.fromHex(hex));
    return Replies.code(volume.mutate(Request.newBuilder().setSetAttributes(set)));
  }

  private Attributes root() {
    return volume.read(state -> volume.namespace.attributes(state, volume.root));
  }

  @Test
  void newVolumeHasThemAndAMountedOldOneCannotGetThem() {
    assertThat(volume.addVolume("new").getOptions().getAcl()).isTrue();
    assertThat(mount(0).getSession().getAcls()).isFalse();
    assertThat(turn(true)).isEqualTo(ErrorCode.RESOURCE_BUSY);
  }

  @Test
  void noMountThatIgnoresThemCanFollow() {
    volume.file("f", 1);
    assertThat(turn(true)).isEqualTo(ErrorCode.OK);
    assertThat(turn(false)).isEqualTo(ErrorCode.NOT_EMPTY);
    assertThat(Replies.code(mount(1))).isEqualTo(ErrorCode.STALE_HANDLE);
    assertThat(mount(0).getSession().getAcls()).isTrue();
  }

  @Test
  void malformedOrLongListChangesNothing() {
    assertThat(set(HEAD + USER.repeat(60) + GROUP + MASK + OTHERS)).isEqualTo(ErrorCode.OK);
    Attributes before = root();
    assertThat(set(HEAD + USER.repeat(61) + GROUP + MASK + OTHERS)).isEqualTo(ErrorCode.NO_SPACE);
    for (String bad :
        List.of(
            "02",
            "02000000",
            HEAD + OTHERS,
            HEAD + USER + GROUP + OTHERS,
            HEAD + GROUP + USER + MASK + OTHERS,
            HEAD + GROUP + GROUP + OTHERS,
            HEAD + GROUP + "20000800ffffffff")) {
      assertThat(set(bad)).as(bad).isEqualTo(ErrorCode.INVALID_ARGUMENT);
    }
    assertThat(root()).isEqualTo(before);
  }
}
