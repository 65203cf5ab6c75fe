package io.lockstep.system.crowd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.Await;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.OpenMode;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** The scenes in which all mounts do what the tasks of a job do. Immutable. */
final class Work {
  static final int CREATE_MESSAGES_MAX = 60;

  private static final int MIB = 1 << 20;
  private static final int CHECKPOINT_MIB = 5;
  private static final double WRITES_MAX = 1.2;

  /** Each has two directories. */
  private static final int PACKAGES = 300;

  private static final List<String> MODULES = List.of("__init__", "core");
  private static final int SECOND_START_MESSAGES_MAX = 60;

  private Work() {}

  static void idle(Crowd crowd) {
    Await.during(Duration.ofSeconds(10), crowd::assertSameSessions);
  }

  static void writeAndSyncAtOnce(Crowd crowd) throws Exception {
    Map<Integer, BareMount.Open> files = new ConcurrentHashMap<>();
    crowd.each(
        mount -> files.put(mount.index, mount.create(mount.find("home-" + mount.index), "state")));
    crowd.beginCounting();
    crowd.each(mount -> {
      BareMount.Open file = files.get(mount.index);
      for (long i = 0; i < CHECKPOINT_MIB; i++) {
        mount.write(file, i * MIB, MIB, mount.index + i);
      }
      mount.sync(file);
      mount.close(file);
    });
    long sent =
        crowd.mounts.stream()
            .flatMap(mount -> mount.messages.byKind().entrySet().stream())
            .filter(kind -> kind.getKey().startsWith("WRITE"))
            .mapToLong(Map.Entry::getValue)
            .sum();
    assertThat((double) sent / (Site.STORAGES * CHECKPOINT_MIB * crowd.mounts.size()))
        .as("writes for each one needed")
        .isLessThan(WRITES_MAX);
    crowd.each(mount -> {
      int next = (mount.index + 1) % crowd.mounts.size();
      BareMount.Open file = mount.open(files.get(next).inode(), OpenMode.READ);
      for (long i = 0; i < CHECKPOINT_MIB; i++) {
        assertThat(mount.read(file, i * MIB)).as("synced bytes").isEqualTo(next + i);
      }
      mount.close(file);
    });
  }

  /** Returns a new directory that these mounts have listed, and so have a lease on. */
  static long listedDirectory(List<BareMount> mounts, String name) throws Outcome {
    BareMount maker = mounts.get(0);
    long directory = maker.mkdir(maker.root(), name);
    Crowd.each(mounts, mount -> mount.list(mount.find(name)));
    // A directory that has just changed is leased only after a pause.
    Await.untilAsserted(
        "all mounts have cached " + name,
        () ->
            Crowd.each(
                mounts,
                mount -> {
                  mount.messages.reset();
                  mount.list(directory);
                  assertThat(mount.messages.byKind()).doesNotContainKey("READ_DIRECTORY");
                }));
    return directory;
  }

  /** Looks the new name up first, as the kernel does. */
  static void createOutput(BareMount mount, long directory) throws Outcome {
    String name = "out-" + mount.index;
    assertThatThrownBy(() -> mount.lookup(directory, name))
        .isInstanceOfSatisfying(
            Outcome.class, absent -> assertThat(absent.code()).isEqualTo(ErrorCode.NOT_FOUND));
    mount.put(directory, name, mount.index);
  }

  static void createAtOnce(Crowd crowd) throws Exception {
    long directory = listedDirectory(crowd.mounts, "at-once");
    crowd.beginCounting();
    crowd.each(mount -> createOutput(mount, directory));
    assertOutputs(crowd, directory);
  }

  static void createInTurns(Crowd crowd) throws Exception {
    long directory = listedDirectory(crowd.mounts, "in-turns");
    crowd.beginCounting();
    for (BareMount next : crowd.mounts) {
      Crowd.each(List.of(next), mount -> createOutput(mount, directory));
    }
    assertOutputs(crowd, directory);
  }

  static void assertOutputs(Crowd crowd, long directory) throws Outcome {
    assertThat(crowd.first().list(directory)).as("files").isEqualTo(crowd.mounts.size());
    assertThat(
            crowd.mounts.stream()
                .mapToLong(mount -> mount.messages.total())
                .average()
                .orElseThrow())
        .as("messages for each mount")
        .isLessThan(CREATE_MESSAGES_MAX);
  }

  /** Counts both starts, because the second one should cost nothing. */
  static void startPythonTwice(Crowd crowd) throws Exception {
    List<BareMount> installer = crowd.mount(1);
    Crowd.each(installer, Work::install);
    Crowd.each(installer, BareMount::unmount);
    crowd.beginCounting();
    crowd.each(Work::importAll);
    crowd.each(mount -> {
      long before = mount.messages.total();
      importAll(mount);
      assertThat(mount.messages.total() - before)
          .as("the messages of a second start on mount %d", mount.index)
          .isLessThan(SECOND_START_MESSAGES_MAX);
    });
  }

  private static void install(BareMount mount) throws Outcome {
    long environment = mount.mkdir(mount.root(), "env");
    for (int number = 0; number < PACKAGES; number++) {
      long top = mount.mkdir(environment, "p" + number);
      long cache = mount.mkdir(top, "__pycache__");
      for (String module : MODULES) {
        mount.put(top, module + ".py", number);
        mount.put(cache, module + ".pyc", number);
      }
    }
  }

  /** The calls of Python's import. It reads no file whose pages a kernel could have kept. */
  private static void importAll(BareMount mount) throws Outcome {
    for (int number = 0; number < PACKAGES; number++) {
      String top = "env/p" + number;
      assertThat(mount.find(top + "/__init__.so")).isZero();
      mount.list(mount.find(top));
      for (String module : MODULES) {
        assertThat(mount.find(top + "/" + module + ".py")).isNotZero();
        BareMount.Open file =
            mount.open(mount.find(top + "/__pycache__/" + module + ".pyc"), OpenMode.READ);
        if (!mount.vfs.files().tryKeepPages(file.handle())) {
          assertThat(mount.read(file, 0)).isEqualTo(number);
        }
        mount.close(file);
      }
    }
  }
}
