package io.lockstep.fs.handover;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.wire.message.KeptEntry;
import io.lockstep.wire.message.KeptHandle;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;

class EntryLogTest {
  private static final int BYTES = 4096;

  private final ByteBuffer memory = ByteBuffer.allocateDirect(BYTES);

  private static List<KeptEntry> found(ByteBuffer in) throws IOException {
    return new EntryLog(in).entries(KeptEntry.BodyCase.HANDLE);
  }

  @Test
  void changeCountsWithItsLastWordAndDamagesNothingBefore() throws IOException {
    Random random = new Random(17);
    Map<Long, KeptEntry> model = new HashMap<>();
    EntryLog log = new EntryLog(memory);
    for (int step = 0; step < 1000; step++) {
      long handle = random.nextInt(30);
      KeptEntry entry =
          OpenFileNotes.entry(KeptHandle.newBuilder().setHandle(handle).setInode(step).build());
      long end = memory.getLong(0);
      Set<KeptEntry> before = Set.copyOf(model.values());
      if (random.nextInt(3) == 0) {
        log.remove(entry);
        model.remove(handle);
      } else {
        log.put(entry);
        model.put(handle, entry);
      }
      ByteBuffer killed = ByteBuffer.allocateDirect(BYTES).put(0, memory, 0, BYTES).putLong(0, end);
      assertThat(Set.copyOf(found(killed))).isEqualTo(before);
      assertThat(Set.copyOf(found(memory))).isEqualTo(Set.copyOf(model.values()));
    }
  }

  @Test
  void damageIsRefused() throws IOException {
    new EntryLog(memory).put(OpenFileNotes.entry(KeptHandle.newBuilder().setInode(7).build()));
    memory.put(20, (byte) 9);
    assertThatThrownBy(() -> found(memory)).hasMessageContaining("damaged");
  }

  @Test
  void unknownFormatIsRefused() throws IOException {
    StateMemory state = StateMemory.create();
    state.format().set(2);
    assertThatThrownBy(() -> StateMemory.inherit(state.descriptor()))
        .hasMessageContaining("has format 2");
  }
}
