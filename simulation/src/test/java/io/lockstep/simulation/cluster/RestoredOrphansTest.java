package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.metadata.catalogue.Restoring;
import io.lockstep.wire.message.Caller;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A backup of the metadata has a file without a name. */
class RestoredOrphansTest {
  private static final Caller ROOT = Caller.getDefaultInstance();

  @Test
  @Tag("long")
  void deletingItIsCaught() {
    Patch.of(Restoring.class, "rescueTemporaryFiles(state, namespace);", "")
        .assertCaughtBy(
            () -> new RestoredOrphansTest().fileThatWasLinkedAfterTheBackupIsInLostAndFound());
  }

  @Test
  void fileThatWasLinkedAfterTheBackupIsInLostAndFound() {
    try (SizeCase it = new SizeCase(1, 3, Variants.production())) {
      Vfs writer = it.first.mount.vfs();
      long top = writer.options().root();
      AtomicReference<Files.Created> made = new AtomicReference<>();
      it.first.run(program ->
          made.set(writer.files().createTemporary(ROOT, top, 0600, OpenMode.READ_WRITE)));
      long inode = made.get().attributes().getInode();
      long backup = it.cluster.masters().appliedIndex();
      it.first.run(program -> {
        Applications.write(program.mount, made.get().handle(), "synced");
        writer.files().fsync(made.get().handle(), true);
        writer.link(ROOT, inode, top, ByteString.copyFromUtf8("linked"));
        writer.files().release(made.get().handle());
      });

      it.restore(backup);

      AtomicReference<String> content = new AtomicReference<>();
      it.second.run(program -> {
        Vfs reader = program.mount.vfs();
        long found = reader.lookup(top, ByteString.copyFromUtf8("lost+found")).getInode();
        long file = reader.lookup(found, ByteString.copyFromUtf8("inode-" + inode)).getInode();
        content.set(
            Applications.read(program.mount, reader.files().open(ROOT, file, OpenMode.READ_WRITE)));
      });
      assertThat(content).hasValue("synced");
    }
  }
}
