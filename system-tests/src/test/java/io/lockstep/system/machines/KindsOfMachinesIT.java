package io.lockstep.system.machines;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.Machines;
import io.lockstep.system.rig.TestCluster.Said;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;

/** Each command does its job on each kind of machine, or says on which machine to run it. */
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Timeout(Await.TEST_SECONDS)
@Tag("soak")
@Needs({ROOT, FUSE})
class KindsOfMachinesIT {
  private static final Map<CommandRow.Kind, CommandShell> SHELLS =
      new EnumMap<>(CommandRow.Kind.class);

  private static Machines machines;

  @BeforeAll
  static void oneMachineOfEachKind() throws Exception {
    machines = new Machines("kinds", CommandRow.Kind.values().length);
    for (CommandRow.Kind kind : CommandRow.Kind.values()) {
      SHELLS.put(
          kind, new CommandShell(machines.on(kind.number()), Map.of("RESTIC_PASSWORD", "x")));
      machines.home(kind.number(), "m");
    }
    String join = server("cluster init --machine ash --listen " + Machines.address(1)).out();
    server("volume create photos --replicas 1");
    succeeds(CommandRow.Kind.NO_DISK, words(join) + " --no-disk --machine oak");
    Said added = server("client add laptop");
    assertThat(added.err()).contains("laptop may read and write volume photos.");
    succeeds(CommandRow.Kind.CLIENT, words(added.out()));
    succeeds(
        CommandRow.Kind.READER,
        words(server("client add kiosk --volume photos --read-only").out()));
    succeeds(CommandRow.Kind.SERVER, "mount photos ~/m");
    Files.writeString(machines.home(1, "m").resolve("note"), "hello");
    server("snapshot create photos first");
    Files.delete(machines.home(1, "m").resolve("note"));
    server("umount ~/m");
  }

  @AfterAll
  static void endAll() throws Exception {
    SHELLS.values().forEach(CommandShell::close);
    machines.close();
  }

  /** A {@link CommandShell} needs its standard input, so the token becomes an argument. */
  private static String words(String printed) {
    return printed.strip().substring("lockstep ".length()).replace("--token-file - <<< ", "");
  }

  private static Said server(String line) throws Exception {
    return succeeds(CommandRow.Kind.SERVER, line);
  }

  private static Said succeeds(CommandRow.Kind kind, String line) throws Exception {
    Said said = SHELLS.get(kind).run(line);
    assertThat(said.exitCode()).as("%s on %s: %s", line, kind, said).isZero();
    return said;
  }

  @Test
  @Order(1)
  void renewingKeepsTheRightsAndWideningIsAnEvent() throws Exception {
    assertThat(server("client add kiosk").err()).contains("may only read volume photos, as before");
    assertThat(server("client add kiosk --volume photos").err()).contains("only read");
    assertThat(server("events").out()).doesNotContain("read and write");
    assertThat(server("client add kiosk --read-write").err())
        .contains("may read and write volume photos; before, it could only read volume photos");
    assertThat(server("events --output json").out())
        .contains("widen-client", "kiosk may read and write");
    succeeds(CommandRow.Kind.READER, words(server("client add kiosk").out()));
    assertThat(server("client list").out())
        .containsPattern("kiosk +valid +photos +read +0 +\\S+Z +\\S+Z");
  }

  @Test
  @Order(2)
  void doctorOnAClientChecksItsWaysAndMounts() throws Exception {
    CommandShell client = SHELLS.get(CommandRow.Kind.CLIENT);
    succeeds(CommandRow.Kind.CLIENT, "mount photos ~/m");
    assertThat(client.run("doctor").out()).isEqualTo("nothing is wrong\n");
    int number = CommandRow.Kind.CLIENT.number();
    machines.iptables(number, "-I OUTPUT -p tcp --dport 14241 -j REJECT --reject-with tcp-reset");
    machines.iptables(number, "-I OUTPUT -d " + Machines.address(2) + " -j DROP");
    Said cut = client.run("doctor");
    machines.mend();
    assertThat(cut.exitCode()).isEqualTo(1);
    assertThat(cut.out().lines().filter(line -> !line.startsWith(" ")))
        .containsExactly(
            "the master at 10.77.0.2:14240 cannot be reached from this machine",
            "storage daemon ash at 10.77.0.1:14241 cannot be reached from this machine");
    String join = words(server("client add laptop").out());
    Said mounted = client.run(join);
    assertThat(mounted.exitCode()).isEqualTo(1);
    assertThat(mounted.err()).contains("would cut off the mount", "lockstep cluster stop");
    succeeds(CommandRow.Kind.CLIENT, "cluster stop");
    succeeds(CommandRow.Kind.CLIENT, join);
    assertThat(client.run("doctor").out()).contains("is missing", "cluster start");
    succeeds(CommandRow.Kind.CLIENT, "cluster start");
    assertThat(machines.home(number, "m").resolve(".snapshots/first/note")).hasContent("hello");
    succeeds(CommandRow.Kind.CLIENT, "umount ~/m");
  }

  @Test
  @Order(3)
  void clientHasSeveralVolumesEachWithItsOwnRight() throws Exception {
    CommandRow.Kind kind = CommandRow.Kind.CLIENT;
    CommandShell client = SHELLS.get(kind);
    server("volume create home --replicas 1");
    server("volume create secret --replicas 1");
    Said unnamed = SHELLS.get(CommandRow.Kind.SERVER).run("client add tablet");
    assertThat(unnamed.exitCode()).isEqualTo(2);
    assertThat(unnamed.err()).contains("3 volumes", "--volume NAME", "--all-volumes");
    assertThat(server("client list").out()).doesNotContain("tablet");
    succeeds(kind, words(server("client add laptop --volume home --volume photos:ro").out()));
    assertThat(server("client list").out())
        .containsPattern("laptop +valid +home,photos +read and write home; read photos ");
    assertThat(client.run("mount photos ~/m").err()).contains("may only read volume 'photos'");
    assertThat(client.run("mount secret ~/m").err()).contains("may not mount volume 'secret'");
    assertThat(client.run("du secret").err()).contains("has no right to a volume named 'secret'");
    assertThat(writeAfterRemount("photos").err()).contains("Read-only file system");
    assertThat(writeAfterRemount("home").err()).isEmpty();
    assertThat(succeeds(kind, "du home --now").out()).contains("home/new");
    assertThat(server("client add laptop").err())
        .contains("may read and write volume home, and only read volume photos, as before");
    succeeds(kind, words(server("client add laptop --all-volumes --read-write").out()));
  }

  /** Mounts a volume read-only on the client, and then lets the kernel allow writes. */
  private static Said writeAfterRemount(String volume) throws Exception {
    CommandRow.Kind kind = CommandRow.Kind.CLIENT;
    succeeds(kind, "mount " + volume + " ~/m -o ro");
    String script = "mount -i -o remount,rw \"$0\" && echo text >\"$0/new\"";
    String point = machines.home(kind.number(), "m").toString();
    Said said = machines.run(kind.number(), List.of("bash", "-c", script, point));
    succeeds(kind, "umount ~/m");
    return said;
  }

  @Test
  @Order(4)
  void eachCommandWorksOrSaysWhere() throws Exception {
    List<String> wrong = new ArrayList<>();
    for (CommandRow.Kind kind : CommandRow.Kind.values()) {
      for (CommandRow row : CommandRow.all()) {
        String line = row.lineOn(kind);
        long startNs = System.nanoTime();
        // Only the product has the console's jar on its class path.
        Said said =
            line.startsWith("console")
                ? machines.lockstep(kind.number(), line.split(" "))
                : SHELLS.get(kind).run(line);
        String text =
            "%s, %s: exit %d: %s".formatted(kind, line, said.exitCode(), said.err().strip());
        System.out.println(
            TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNs) + " ms, " + text);
        if (!row.accepts(kind, said)) {
          wrong.add(text + " " + said.out() + "\n");
        }
      }
    }
    assertThat(wrong).isEmpty();
  }
}
