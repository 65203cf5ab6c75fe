package io.lockstep.fs.fuse;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.fs.vfs.VfsOptions;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;

/** The answers must stay such that the last release can take over. */
class InitReplyTest {
  private static final VfsOptions OPTIONS = VfsOptions.of(1, 1).withAcls(true);
  private static final int READS_MAX = 448;

  /** The kernel's request, which has a second word of flags from Linux 5.17 on. */
  private static KernelRequest init(int minor, int... flags) {
    ByteBuffer bytes = ByteBuffer.allocate(52 + 4 * flags.length).order(ByteOrder.nativeOrder());
    bytes.putInt(bytes.capacity()).putInt(KernelRequest.INIT).position(40);
    bytes.putInt(7).putInt(minor).putInt(128 << 10).asIntBuffer().put(flags);
    return new KernelRequest(bytes);
  }

  private static String answer(KernelRequest init, int readsMax) {
    byte[] answer = InitReply.to(init, OPTIONS, readsMax);
    assertThat(answer).hasSize(64).endsWith(new byte[28]);
    // The hexadecimal digits of each word, but for those that depend on the size of a page.
    String digits = HexFormat.of().formatHex(answer);
    return (digits.substring(0, 56) + digits.substring(64, 72)).replaceAll("(.{8})(?=.)", "$1 ");
  }

  @Test
  void kernelThatOffersAllGetsOnlyWhatTheMountServes() {
    assertThat(answer(init(47, -1, -1), READS_MAX))
        .isEqualTo("07000000 21000000 00000200 7be45470 c0013000 00001000 01000000 10110000");
  }

  @Test
  void oldestKernelGetsNoSecondWordOfFlags() {
    KernelRequest linux514 = init(34, 0x33fffffb);
    assertThat(answer(linux514, READS_MAX))
        .isEqualTo("07000000 21000000 00000200 7be45430 c0013000 00001000 01000000 00000000");
    assertThat(InitReply.offersDirectMappings(linux514)).isFalse();
  }

  @Test
  void limitsOfBackgroundRequestsFitTheirFieldsAndEachOther() {
    assertThat(answer(init(47, -1, -1), 5)).contains(" 05000500 ");
    assertThat(answer(init(47, -1, -1), 1 << 16)).contains(" ffff3000 ");
  }
}
