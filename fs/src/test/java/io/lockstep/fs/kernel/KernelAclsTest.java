package io.lockstep.fs.kernel;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class KernelAclsTest {
  private static final ByteString LIST = ByteString.copyFromUtf8("list");

  private final List<Long> dropped = new ArrayList<>();
  private final KernelAcls acls = new KernelAcls(dropped::add);

  @Test
  void oldListCountsUntilItIsDropped() {
    acls.onGiven(1, LIST);
    acls.onGiven(1, LIST);
    assertThat(acls.mayHaveOther(1, ByteString.EMPTY)).isTrue();
    acls.onGiven(1, ByteString.EMPTY);
    assertThat(acls.mayHaveOther(1, ByteString.EMPTY)).isFalse();
    assertThat(dropped).containsExactly(1L);
  }

  @Test
  void kernelKeepsNoListThatTheMountHasForgotten() {
    for (long node = 0; node <= KernelAcls.NODES_MAX; node++) {
      acls.onGiven(node, LIST);
    }
    assertThat(dropped).containsExactly(0L);
  }
}
