package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.replication.leases.IdleLease;
import io.lockstep.wire.message.Request.BodyCase;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A data set of small files stays cached as far as the heaps allow (P20). */
@Tag("long")
class ManyCachedFilesTest extends ReadersCase {
  /** More than the smallest heap keeps. */
  private static final int FILES = Integer.getInteger("cached.files", 4_500);

  private long directory;

  private int createAll() throws Outcome {
    Files files = writer.vfs().files();
    directory = BehindCase.makeDelegated(writer, "d");
    for (int i = 0; i < FILES; i++) {
      Files.Created file =
          files.create(ROOT, directory, BehindCase.name("f" + i), 0644, OpenMode.READ_WRITE);
      files.release(file.handle());
    }
    return FILES;
  }

  private int readAll() throws Outcome {
    for (int i = 0; i < FILES; i++) {
      cat(reader.vfs().lookup(directory, BehindCase.name("f" + i)).getInode());
    }
    return pages.size();
  }

  @Test
  void secondPassSendsNothingAndANewLeaderKeepsTheLeases() {
    start();
    on(writer, this::createAll);
    pass(8);
    on(reader, this::readAll);
    pass(8);
    assertThat(pages.size()).isEqualTo(FILES);
    sent.clear();
    on(reader, this::readAll);
    assertThat(sent).isEmpty();

    cluster.masters().nodes().get(0).host().crash();
    cluster.masters().nodes().get(0).start();
    pass(12);
    assertThat(sent).containsEntry(BodyCase.RECLAIM_LEASES, Math.ceilDiv(FILES, 512));
    assertThat(pages.size()).isEqualTo(FILES);
  }

  @Test
  void heapOfTheMountLimitsItsLeases() {
    assertThat(IdleLease.keptMax(96L << 20)).isEqualTo(4_096);
    assertThat(IdleLease.keptMax(384L << 20)).isEqualTo(16_384);
  }
}
