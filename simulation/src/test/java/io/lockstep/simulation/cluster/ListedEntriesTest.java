package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.BehindCase.name;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.fs.names.NameCacheRules;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.RenameMode;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests what the kernel keeps of listings and lookups (P14). Each rule runs with its mutant, too.
 */
class ListedEntriesTest extends ReadersCase {
  private static final int NEW_OWNER = 7;

  private ModelKernel kernel;
  private long delayNs = 1;
  private long file;

  private void startWithFile(NameCacheRules rules) {
    start();
    kernel = new ModelKernel(reader.vfs(), rules, () -> reader.fibers().sleep(delayNs));
    file = write(writer, root, "f", "old");
    pass(3);
  }

  private static NameCacheRules listingLends(boolean mutant) {
    return !mutant
        ? NameCacheRules.PRODUCTION
        : new NameCacheRules() {
          @Override
          public boolean listingLends() {
            return true;
          }
        };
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
    startWithFile(NameCacheRules.PRODUCTION);
    assertThat(requestsForStat()).isEqualTo(2);

    kernel.evict();
    on(reader, () -> kernel.list(root));
    assertThat(requestsForStat()).isOne();

    on(reader, () -> open(file, OpenMode.READ));
    kernel.evict();
    on(reader, () -> kernel.list(root));
    assertThat(requestsForStat()).isEqualTo(2);
  }

  @ParameterizedTest(name = "mutant: {0}")
  @ValueSource(booleans = {false, true})
  void listingLendsNoName(boolean mutant) {
    startWithFile(listingLends(mutant));
    on(reader, () -> kernel.list(root));
    long next = write(writer, root, "g", "new");
    on(writer, () -> writer.vfs().rename(ROOT, root, name("g"), root, name("f"), RenameMode.PLAIN));
    assertThat(on(reader, () -> kernel.lookup(root, name("f"))).getInode())
        .isEqualTo(mutant ? file : next);
  }

  @ParameterizedTest(name = "mutant: {0}")
  @ValueSource(booleans = {false, true})
  void listingLendsNoAttributes(boolean mutant) {
    startWithFile(listingLends(mutant));
    overtake(() -> kernel.list(root));
    assertThat(on(reader, () -> kernel.stat(file)).getUid()).isEqualTo(mutant ? 0 : NEW_OWNER);
  }

  @ParameterizedTest(name = "mutant: {0}")
  @ValueSource(booleans = {false, true})
  void firstLookupLendsNoAttributes(boolean mutant) {
    startWithFile(
        !mutant
            ? NameCacheRules.PRODUCTION
            : new NameCacheRules() {
              @Override
              public boolean lendsNewInodes() {
                return true;
              }
            });
    // The mount keeps its lease.
    on(reader, () -> kernel.list(root));
    kernel.evict();
    overtake(() -> kernel.lookup(root, name("f")));
    assertThat(on(reader, () -> kernel.stat(file)).getUid()).isEqualTo(mutant ? 0 : NEW_OWNER);
  }

  @Test
  void noticeVoidsTheLookupOfAListedFile() {
    startWithFile(NameCacheRules.PRODUCTION);
    on(reader, () -> kernel.list(root));
    overtake(() -> kernel.lookup(root, name("f")));
    assertThat(on(reader, () -> kernel.stat(file)).getUid()).isEqualTo(NEW_OWNER);
  }
}
