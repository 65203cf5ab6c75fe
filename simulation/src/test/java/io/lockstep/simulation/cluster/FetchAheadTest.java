package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.behind.Backlog;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.replication.pages.CoherenceRules;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.ReadDirectories;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests what a walk through a tree costs, and that nothing fetched ahead is stale (P20). */
class FetchAheadTest extends ReadersCase {
  private static final int FILES = 3;

  /** The directory and the file that a walk reaches last. */
  private long last;

  private long lastFile;
  private String lastName;

  private void makeTree(int directories) {
    for (int d = 0; d < directories; d++) {
      ByteString name = BehindCase.name("d" + d);
      long made = on(writer, () -> writer.vfs().makeDirectory(ROOT, root, name, 0755)).getInode();
      for (int f = 0; f < FILES; f++) {
        write(writer, made, "f" + f, "old");
      }
    }
    last = on(writer, () -> lastIn(root));
    lastFile = on(writer, () -> lastIn(last));
  }

  private long lastIn(long directory) throws Outcome {
    List<String> names = BehindCase.list(writer, directory);
    lastName = names.get(names.size() - 1);
    return writer.vfs().lookup(directory, BehindCase.name(lastName)).getInode();
  }

  /** The size and text of each file below a directory. */
  private List<String> walk(long directory) throws Outcome {
    List<String> seen = new ArrayList<>();
    for (String name : BehindCase.list(reader, directory)) {
      Attributes found = reader.vfs().lookup(directory, BehindCase.name(name));
      if (found.getType() == FileType.DIRECTORY) {
        seen.addAll(walk(found.getInode()));
      } else {
        seen.add(found.getSize() + " " + cat(found.getInode()));
      }
    }
    return seen;
  }

  /** Walks until the answer to a request of this kind is under way. */
  private Supplier<List<String>> walkUntil(BodyCase kind) {
    pass(7);
    holding = kind;
    Supplier<List<String>> walk = begin(reader, () -> walk(root));
    cluster.await("an answer", 5, () -> !held.isEmpty());
    return walk;
  }

  @ParameterizedTest
  @ValueSource(doubles = {0.2, 8})
  void treeCostsFewMessages(double ageSeconds) {
    start();
    makeTree(30);
    pass(ageSeconds);
    assertThat(on(reader, () -> walk(root))).hasSize(30 * FILES).containsOnly("3 old");
    assertThat(sent.values().stream().mapToInt(count -> count).sum()).as("%s", sent).isLessThan(30);
  }

  @Test
  void treeThatTheReaderHasMadeCostsFewMessages() {
    start();
    long top = on(reader, () -> BehindCase.makeDelegated(reader, "top"));
    long own =
        on(reader, () -> reader.vfs().makeDirectory(ROOT, top, BehindCase.name("own"), 0755))
            .getInode();
    // A mount does not cache such large files when it writes them.
    String text = "x".repeat(70_000);
    for (int f = 0; f < 30; f++) {
      write(reader, own, "f" + f, text);
    }
    pass(0.5);
    sent.clear();
    assertThat(on(reader, () -> walk(own)))
        .hasSize(30)
        .allMatch(seen -> seen.startsWith("70000 xxx"));
    assertThat(sent).doesNotContainKey(BodyCase.OPEN_AHEAD);
    assertThat(sent.values().stream().mapToInt(count -> count).sum()).as("%s", sent).isLessThan(15);
  }

  @Test
  void treeThatIsCopiedCostsFewMessages() {
    start();
    makeTree(30);
    pass(8);
    long top = beginWritingBehind();
    sent.clear();
    on(
        reader,
        () -> {
          for (String name : BehindCase.list(reader, root)) {
            if (!name.equals("top")) {
              reader.vfs().makeDirectory(ROOT, top, BehindCase.name(name), 0755);
              assertThat(walk(inodeOf(root, name))).hasSize(FILES).containsOnly("3 old");
            }
          }
          return null;
        });
    assertThat(sent.values().stream().mapToInt(count -> count).sum()).as("%s", sent).isLessThan(30);
  }

  /** Returns a new directory. The reader's next changes count as a burst. */
  private long beginWritingBehind() {
    long top = on(reader, () -> BehindCase.makeDelegated(reader, "top"));
    // A directory that has just changed is not leased.
    pass(0.15);
    return top;
  }

  private long inodeOf(long directory, String name) throws Outcome {
    return reader.vfs().lookup(directory, BehindCase.name(name)).getInode();
  }

  @ParameterizedTest(name = "by name: {0}")
  @ValueSource(booleans = {false, true})
  void filesThatAreReadByAgeOrNameCostFewMessages(boolean byName) {
    start();
    List<String> names = IntStream.range(0, 10).mapToObj(i -> "f" + i * 7 % 10).toList();
    List<Long> directories = new ArrayList<>();
    for (int d = 0; d < 6; d++) {
      ByteString name = BehindCase.name("d" + d);
      long made = on(writer, () -> writer.vfs().makeDirectory(ROOT, root, name, 0755)).getInode();
      names.forEach(file -> write(writer, made, file, file));
      directories.add(made);
    }
    pass(8);
    on(
        reader,
        () -> {
          for (long directory : directories) {
            BehindCase.list(reader, directory);
            for (String name : byName ? names.stream().sorted().toList() : names) {
              assertThat(cat(inodeOf(directory, name))).isEqualTo(name);
            }
          }
          return null;
        });
    assertThat(sent.values().stream().mapToInt(count -> count).sum()).as("%s", sent).isLessThan(30);
  }

  @Test
  @Tag("long")
  void listingAheadWaitsForTheChangesOfItsDirectory() throws Exception {
    holdsOnlyWithout(
        Patch.of(Backlog.class, "anyMatch(batch.directories::contains)", "anyMatch(_ -> false)"),
        FetchAheadTest::new,
        FetchAheadTest::walkFindsAQueuedFile);
  }

  private boolean walkFindsAQueuedFile() {
    start();
    makeTree(3);
    pass(8);
    beginWritingBehind();
    return on(
        reader,
        () -> {
          // The first change only gets the delegation.
          for (ByteString name : List.of(BehindCase.name("first"), BehindCase.name("added"))) {
            reader.fibers().sleep(BehindCase.SECOND_NS / 15);
            reader.vfs().attributes(last);
            assertThatThrownBy(() -> reader.vfs().lookup(last, name)).isInstanceOf(Outcome.class);
            reader.vfs().makeDirectory(ROOT, last, name, 0755);
          }
          for (String each : BehindCase.list(reader, root)) {
            BehindCase.list(reader, inodeOf(root, each));
          }
          return BehindCase.list(reader, last).contains("added");
        });
  }

  @Test
  @Tag("long")
  void openingAheadWaitsForTheChangesOfItsFile() throws Exception {
    holdsOnlyWithout(
        Patch.of(Backlog.class, "batch.inodes.contains(file.getInode())", "false"),
        FetchAheadTest::new,
        FetchAheadTest::leaseBringsAQueuedMode);
  }

  private boolean leaseBringsAQueuedMode() {
    start();
    makeTree(1);
    pass(8);
    List<Integer> modes = new ArrayList<>();
    tamperReply =
        reply -> {
          if (reply.getOpenAhead().containsGrants(lastFile)) {
            modes.add(reply.getOpenAhead().getGrantsOrThrow(lastFile).getAttributes().getMode());
          }
          return reply;
        };
    beginWritingBehind();
    on(
        reader,
        () -> {
          List<String> names = BehindCase.list(reader, last);
          reader.vfs().setAttributes(ROOT, lastFile, new AttributeChange().mode(0600));
          cat(inodeOf(last, names.get(0)));
          return cat(inodeOf(last, names.get(1)));
        });
    return modes.equals(List.of(0600));
  }

  @Test
  void guessesLeaveAnOpenFileToItsWriter() {
    start();
    makeTree(3);
    on(writer, () -> writer.vfs().files().open(ROOT, lastFile, OpenMode.READ_WRITE));
    pass(1);
    on(reader, () -> BehindCase.list(reader, last));
    assertThat(writer.counters()).containsEntry("leases_released", FILES - 1L);
  }

  @Test
  void stoppedWriterDelaysAListingOnlyForAMoment() {
    start();
    makeTree(1);
    pass(3);
    writer.host().pause(3 * BehindCase.SECOND_NS);
    long startNs = cluster.time().nowNs();
    assertThat(on(reader, () -> BehindCase.list(reader, last))).hasSize(FILES);
    assertThat(cluster.time().nowNs() - startNs).isBetween(200_000_000L, 300_000_000L);
  }

  @ParameterizedTest(name = "mutant: {0}")
  @ValueSource(booleans = {false, true})
  void recallThatOvertakesAListingVoidsIt(boolean mutant) {
    start();
    makeTree(3);
    Supplier<List<String>> walk = walkUntil(BodyCase.READ_DIRECTORIES);
    arrives = push -> !mutant || !push.hasRecallNames() || answerAndForget(push);
    write(writer, last, "added", "new");
    letGo();
    assertThat(walk.get().contains("3 new")).isEqualTo(!mutant);
  }

  @ParameterizedTest(name = "mutant: {0}")
  @ValueSource(booleans = {false, true})
  void recallThatOvertakesAGrantVoidsIt(boolean mutant) {
    start();
    makeTree(1);
    Supplier<List<String>> walk = walkUntil(BodyCase.OPEN_AHEAD);
    arrives = push -> !mutant || !push.hasRecallLease() || answerAndForget(push);
    write(writer, last, lastName, "longer");
    letGo();
    assertThat(walk.get().contains("6 longer")).isEqualTo(!mutant);
  }

  /** Releases a recalled lease behind the reader's back. Returns false: the push never arrives. */
  private boolean answerAndForget(Push recall) {
    Request.Builder release = Request.newBuilder();
    if (recall.hasRecallNames()) {
      release
          .getReleaseNamesBuilder()
          .addLeasesBuilder()
          .setDirectory(recall.getRecallNames().getDirectory())
          .setLease(recall.getRecallNames().getLease());
    } else {
      release
          .getReleaseLeaseBuilder()
          .setInode(recall.getRecallLease().getInode())
          .setLease(recall.getRecallLease().getLease())
          .setClean(true);
    }
    reader.call(release.build(), BehindCase.SECOND_NS, (reply, bytes) -> bytes.release());
    return false;
  }

  @Test
  void oversizedBatchIsRefused() {
    start();
    Request request =
        Request.newBuilder()
            .setReadDirectories(
                ReadDirectories.newBuilder()
                    .addAllInodes(Collections.nCopies(Limits.AHEAD_MAX + 1, root)))
            .build();
    assertThat(Replies.code(on(reader, () -> reader.askAny(request, BehindCase.SECOND_NS))))
        .isEqualTo(ErrorCode.BAD_REQUEST);
  }

  @ParameterizedTest(name = "mutant: {0}")
  @ValueSource(booleans = {false, true})
  void bytesCountOnlyUnderTheLeaseThatFetchedThem(boolean mutant) {
    start(
        !mutant
            ? CoherenceRules.PRODUCTION
            : new CoherenceRules() {
              @Override
              public boolean mayAnswer(long begun, long now) {
                return true;
              }
            });
    makeTree(1);
    Supplier<List<String>> walk = walkUntil(BodyCase.READ_OBJECTS);
    write(writer, last, lastName, "new");
    assertThat(walk.get()).contains("3 new");
    letGo();
    pass(0.1);
    pages.clear();
    assertThat(on(reader, () -> cat(lastFile))).isEqualTo(mutant ? "old" : "new");
  }

  @Test
  void failedGuessesFallBackToRealReads() {
    start();
    makeTree(3);
    tamperReply =
        reply ->
            reply.hasReadObjects() || reply.hasReadDirectories()
                ? Replies.failure(ErrorCode.IO_ERROR, "")
                : reply;
    assertThat(on(reader, () -> walk(root))).hasSize(3 * FILES).containsOnly("3 old");
    assertThat(sent)
        .containsKey(BodyCase.READ_OBJECTS)
        .containsEntry(BodyCase.READ_OBJECT, 3 * FILES);
  }
}
