package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.BehindCase.name;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.RenameMode;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests what the kernel keeps of listings and lookups (P14). Each rule runs with its mutant, too.
 */
class ListedEntriesTest extends ReadersCase {
  private static final int NEW_OWNER = 7;
  private static final Patch LISTING_LENDS =
      Patch.of(
          "io.lockstep.fs.kernel.KernelCaches",
          "timeouts.ofListing()",
          "timeouts.ofStat(node(inode), found)");

  private ModelKernel kernel;
  private long delayNs = 1;
  private long file;

  private void startWithFile() {
    start();
    kernel = new ModelKernel(reader.vfs(), () -> reader.fibers().sleep(delayNs));
    file = write(writer, root, "f", "old");
    pass(3);
  }

  /** The other mount changes the file's owner while the answer to this call is on its way. */
  private void overtake(Call<?> call) {
    delayNs = BehindCase.SECOND_NS;
    Supplier<?> answered = begin(reader, call);
    pass(0.5);
    AttributeChange chown = new AttributeChange().uid(NEW_OWNER);
    on(writer, () -> writer.vfs().setAttributes(ROOT, file, Files.NO_HANDLE, chown));
    assertThat(answered.get()).isNotNull();
    delayNs = 1;
  }

  private int requestsForStat() {
    int before = kernel.requests();
    on(reader, () -> kernel.stat(kernel.lookup(root, name("f")).getInode()));
    return kernel.requests() - before;
  }

  @Test
  void listingSparesARequestUnlessTheFileIsOpen() {
    startWithFile();
    assertThat(requestsForStat()).isEqualTo(2);

    kernel.evict();
    on(reader, () -> kernel.list(root));
    assertThat(requestsForStat()).isOne();

    on(reader, () -> open(file, OpenMode.READ));
    kernel.evict();
    on(reader, () -> kernel.list(root));
    assertThat(requestsForStat()).isEqualTo(2);
  }

  @Test
  void listingSparesARequestForAFileThatIsOnlyKept() {
    startWithFile();
    on(
        reader,
        () -> {
          reader.vfs().files().release(open(file, OpenMode.READ));
          return true;
        });
    assertThat(reader.vfs().files().mayBeOpen(file)).isTrue();
    on(reader, () -> kernel.list(root));
    assertThat(requestsForStat()).isOne();
  }

  @Test
  void listingLendsNoName() throws Exception {
    holdsOnlyWithout(
        LISTING_LENDS, ListedEntriesTest::new, ListedEntriesTest::seesARenameAfterAListing);
  }

  private boolean seesARenameAfterAListing() {
    startWithFile();
    on(reader, () -> kernel.list(root));
    long next = write(writer, root, "g", "new");
    on(writer, () -> writer.vfs().rename(ROOT, root, name("g"), root, name("f"), RenameMode.PLAIN));
    return on(reader, () -> kernel.lookup(root, name("f"))).getInode() == next;
  }

  @Test
  void listingLendsNoAttributes() throws Exception {
    holdsOnlyWithout(
        LISTING_LENDS, ListedEntriesTest::new, ListedEntriesTest::seesAChangeDuringAListing);
  }

  private boolean seesAChangeDuringAListing() {
    startWithFile();
    overtake(() -> kernel.list(root));
    return on(reader, () -> kernel.stat(file)).getUid() == NEW_OWNER;
  }

  @Test
  @Tag("long")
  void firstLookupLendsNoAttributes() throws Exception {
    holdsOnlyWithout(
        Patch.of("io.lockstep.fs.kernel.Timeouts", "&& known.test(node)", ""),
        ListedEntriesTest::new,
        ListedEntriesTest::seesAChangeDuringAFirstLookup);
  }

  private boolean seesAChangeDuringAFirstLookup() {
    startWithFile();
    // The mount keeps its lease.
    on(reader, () -> kernel.list(root));
    kernel.evict();
    overtake(() -> kernel.lookup(root, name("f")));
    return on(reader, () -> kernel.stat(file)).getUid() == NEW_OWNER;
  }

  @Test
  void noticeVoidsTheLookupOfAListedFile() {
    startWithFile();
    on(reader, () -> kernel.list(root));
    overtake(() -> kernel.lookup(root, name("f")));
    assertThat(on(reader, () -> kernel.stat(file)).getUid()).isEqualTo(NEW_OWNER);
  }
}
