package io.lockstep.lincheck;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Each class that guards itself by a lock is in {@link LincheckTest}, or has a reason here. */
class LockedClassesTest {
  /**
   * Why these are not checked: their lock stands beside something that a model checker cannot
   * repeat, or is not all that there is.
   */
  private static final Map<String, String> NOT_CHECKED =
      Map.ofEntries(
          Map.entry(
              "core.SystemClock", "it looks at the time before it takes the lock, on purpose"),
          Map.entry("fs.client.ClusterClock", "it looks at the time before it takes the lock, too"),
          Map.entry("core.Life", "LifeTest runs its calls in every order"),
          Map.entry("fs.behind.ChangeQueue", "an agent, and requests on a network"),
          Map.entry("fs.behind.ClosedFiles", "futures that others complete without its lock"),
          Map.entry("fs.fuse.FuseSession", "the kernel"),
          Map.entry("fs.fuse.Mount", "the kernel"),
          Map.entry("fs.handover.ClosedFileNotes", "memory outside of the JVM"),
          Map.entry("fs.handover.EntryLog", "memory outside of the JVM"),
          Map.entry("fs.handover.OpenFileNotes", "memory outside of the JVM"),
          Map.entry("fs.handover.QueueNotes", "memory outside of the JVM"),
          Map.entry("fs.handover.ShortcutNotes", "memory outside of the JVM"),
          Map.entry("wire.master.MasterCall", "one request on a network"),
          Map.entry("metadata.raft.Checkpoints", "a disk"),
          Map.entry("metadata.raft.InstallProgress", "readers wait in it until a deadline"),
          Map.entry("metadata.server.names.Mutations", "the log"),
          Map.entry(
              "metadata.server.names.PendingNames", "answers that others send without its lock"),
          Map.entry("metadata.store.Generations", "RocksDB"),
          Map.entry("mirror.TaskGroup", "it starts threads, and waits for them"),
          Map.entry("mirror.LinkPacer", "callers wait in it for the clock, and for each other"),
          Map.entry("wire.netty.UnauthenticatedConnections", "connections of Netty"),
          Map.entry("storage.directory.StorageDirectory", "a disk"),
          Map.entry("storage.rows.RocksRows", "RocksDB"),
          Map.entry(
              "tools.stress.SharedDescriptor", "the kernel; its lock is one that readers share"),
          Map.entry(
              "tools.stress.BlockHistory",
              "a write and a read are two steps each, and what is between them matters"),
          Map.entry("tools.cluster.LongReplies", "ids by chance, and requests on a network"),
          Map.entry("repro.StateReaders", "threads that ask a cluster"),
          Map.entry("repro.VolumeChurn", "threads that ask a cluster"),
          Map.entry("tools.stress.FsyncedFile", "the kernel"),
          Map.entry("tools.health.SelfCheck", "a disk, and the end of the process"),
          Map.entry("tools.process.Lifetime", "the end of the process"));

  private static final String SENTENCE = "Guarded by its own lock";

  /** Inside of a comment. */
  private static final Pattern LINE_BREAK = Pattern.compile("\\s+\\*\\s+");

  @Test
  void everyClassWithALockOfItsOwnIsHere() throws IOException {
    TreeSet<String> found = new TreeSet<>();
    try (Stream<Path> sources = Files.walk(top())) {
      for (Path source : sources.filter(LockedClassesTest::isProduction).toList()) {
        if (LINE_BREAK.matcher(Files.readString(source)).replaceAll(" ").contains(SENTENCE)) {
          found.add(className(source));
        }
      }
    }
    TreeSet<String> known = new TreeSet<>(LincheckTest.CHECKED);
    known.addAll(NOT_CHECKED.keySet());
    assertThat(found).isEqualTo(known);
  }

  private static boolean isProduction(Path source) {
    String path = source.toString();
    return path.endsWith(".java") && path.contains("/src/main/java/io/lockstep/");
  }

  private static String className(Path source) {
    String path = source.toString();
    String tail = path.substring(path.indexOf("/io/lockstep/") + "/io/lockstep/".length());
    return tail.substring(0, tail.length() - ".java".length()).replace('/', '.');
  }

  private static Path top() {
    Path at = Path.of("").toAbsolutePath();
    return Files.exists(at.resolve("verify")) ? at : at.getParent();
  }
}
