package io.lockstep.simulation.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.replication.pages.CacheDropper;
import io.lockstep.replication.pages.WaitingRequests;
import io.lockstep.wire.message.Durability;
import io.lockstep.wire.message.Request.BodyCase;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * One mount stores an "a" into the first byte of mapped pages, while another one writes a "b" into
 * the second byte of the last one (P60). A page has two bytes here.
 */
class MappedStoresTest extends ReadersCase {
  private static final String PAGES = "io.lockstep.replication.pages.KernelPages";
  private static final long WRITE_BACK_NS = 100_000_000;

  private record Page(int index, ByteBuffer bytes) {}

  private final Queue<Page> dirty = new ArrayDeque<>();
  private final List<Runnable> afterWriteBacks = new ArrayList<>();

  /** As Linux 6.1 for the pages whose write-back has begun. */
  private boolean dropsAtOnce;

  private boolean writingBack;
  private long file;
  private long mapped;
  private int count;
  private int refusals;

  private void map(int pageCount) {
    count = pageCount;
    start();
    reader.cacheDropper(new Kernel());
    file = write(writer, root, "f", "..".repeat(count));
    mapped = on(reader, () -> reader.vfs().files().open(ROOT, file, OpenMode.READ_WRITE));
    // This leaves the reader without a lease.
    write(writer, root, "f", "..".repeat(count));
    pass(2);
  }

  private Void store() throws Outcome {
    Files files = reader.vfs().files();
    for (int index = 0; index < count; index++) {
      byte[] bytes = new byte[2];
      Runnable filled = files.get(mapped).content().beginStorableFill();
      files.read(mapped, 2L * index, ByteBuffer.wrap(bytes));
      filled.run();
      bytes[0] = 'a';
      dirty.add(new Page(index, ByteBuffer.wrap(bytes)));
    }
    return null;
  }

  private Long writeBeside() throws Outcome {
    Files files = writer.vfs().files();
    long handle = files.open(ROOT, file, OpenMode.READ_WRITE);
    return files.write(handle, 2L * count - 1, ByteBuffer.wrap("b".getBytes(UTF_8)), true);
  }

  private String text() {
    pass(5);
    return on(
        writer,
        () -> Applications.read(writer, writer.vfs().files().open(ROOT, file, OpenMode.READ)));
  }

  private boolean hasBoth() {
    return text().equals("a.".repeat(count - 1) + "ab");
  }

  /** The reader has to release its lease, and the write-back waits for the next one. */
  private void restartAllMembersUnderAStore() {
    map(1);
    on(reader, this::store);
    cluster.storages().forEach(node -> node.kill(true));
    cluster.storages().forEach(StorageNode::start);
    cluster.await("the write-back", 10, () -> writingBack);
    pass(0.2);
  }

  private boolean keepsBoth(int pageCount, boolean oldKernel) {
    dropsAtOnce = oldKernel;
    map(pageCount);
    on(reader, this::store);
    on(writer, this::writeBeside);
    return hasBoth();
  }

  @Test
  @Tag("long")
  void pagesAreFilledUnderTheExclusiveLease() throws Exception {
    holdsOnlyWithout(
        Patch.of("io.lockstep.replication.leases.LockOp", "fills ? Kind.FILL : kind", "kind"),
        MappedStoresTest::new,
        test -> test.keepsBoth(1, false));
  }

  @Test
  @Tag("long")
  void recallWaitsForAWriteBackThatNoDropWaitsFor() throws Exception {
    holdsOnlyWithout(
        Patch.of(PAGES, "afterWriteBacks(() -> endRound(served))", "endRound(served)"),
        MappedStoresTest::new,
        test -> test.keepsBoth(1, true));
  }

  @Test
  @Tag("long")
  void recallWaitsForMoreStoresThanOneDropWritesBack() throws Exception {
    holdsOnlyWithout(
        Patch.of(PAGES, "!busy && served() == servedBefore", "true"),
        MappedStoresTest::new,
        test -> test.keepsBoth(45, false));
  }

  @Test
  void recallThatOvertakesItsGrantWaitsForTheStores() {
    map(1);
    holding = BodyCase.ACQUIRE_LEASE;
    Supplier<Void> stored = begin(reader, this::store);
    pass(0.1);
    Supplier<Long> written = begin(writer, this::writeBeside);
    pass(0.3);
    assertThat(held).isNotEmpty();

    letGo();
    var _ = stored.get();
    var _ = written.get();

    assertThat(hasBoth()).isTrue();
  }

  @Test
  void storeOutlivesItsLeaseIfNoOtherMountChangesTheFile() {
    restartAllMembersUnderAStore();
    pass(20);
    assertThat(text()).isEqualTo("a.");
    assertThat(refusals).isZero();
  }

  @Test
  @Tag("long")
  void storeThatHasOutlivedItsLeaseFailsAndUndoesNothing() throws Exception {
    holdsOnlyWithout(
        Patch.of(PAGES, "stores.isWritingBack() || stores.isUndropped()", "false"),
        MappedStoresTest::new,
        test -> {
          test.restartAllMembersUnderAStore();
          test.on(test.writer, test::writeBeside);
          return test.text().equals(".b") && test.refusals == 1;
        });
  }

  /** Writes the dirty pages back one by one. */
  private final class Kernel implements CacheDropper {
    @Override
    public void drop(long inode, WaitingRequests waiting, Runnable dropped) {
      if (!writingBack && !dirty.isEmpty()) {
        writingBack = true;
        applications.on(reader, this::writeBack);
      }
      if (dropsAtOnce) {
        dropped.run();
      } else {
        awaitWriteBacks(inode, _ -> dropped.run());
      }
    }

    @Override
    public void awaitWriteBacks(long inode, Consumer<Boolean> served) {
      if (writingBack) {
        afterWriteBacks.add(() -> served.accept(true));
      } else {
        served.accept(true);
      }
    }

    private void writeBack() throws Outcome {
      for (Page page = dirty.poll(); page != null; page = dirty.poll()) {
        reader.fibers().sleep(WRITE_BACK_NS);
        try {
          reader
              .vfs()
              .files()
              .write(mapped, 2L * page.index, page.bytes, Durability.RECEIVED, true);
        } catch (Outcome _) {
          refusals++;
        }
      }
      writingBack = false;
      afterWriteBacks.forEach(Runnable::run);
      afterWriteBacks.clear();
    }
  }
}
