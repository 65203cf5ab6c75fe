package io.lockstep.system.commands;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.LOOP_DEVICES;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.commands.Recipes.Row;
import io.lockstep.system.rig.DiskFaults;
import io.lockstep.system.rig.Machines;
import io.lockstep.system.rig.Operator;
import io.lockstep.system.rig.TestCluster.Said;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.machine.MachineFile;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Lets each failure of docs/machines.md happen to three machines, and does what that page says. A
 * machine is named after its first address. The last tests bring in further machines.
 */
@Tag("soak")
@Timeout(Await.TEST_SECONDS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Needs({ROOT, FUSE, LOOP_DEVICES})
class MachineRecipesIT {
  @RegisterExtension static final Recipes RECIPES = new Recipes("machines.md");

  private static final int LAST = Order.DEFAULT + 1;
  private static final List<Integer> THREE = List.of(1, 2, 3);
  private static final int CLIENT = 6;
  private static final String WRITE = "date | dd conv=fsync of=$(mktemp -p ~/demo)";

  private static Machines machines;

  @BeforeAll
  static void start() throws Exception {
    machines = new Machines("recipes", CLIENT);
    String join = on(1).types("lockstep cluster init --listen " + Machines.address(1)).out();
    on(2).types(join);
    on(3).types(join);
    on(1)
        .types(
            "mkdir ~/demo && lockstep mount demo ~/demo && seq 100000 | dd conv=fsync of=~/demo/kept");
  }

  @AfterAll
  static void stop() throws Exception {
    machines.close();
  }

  @AfterEach
  void allIsWellAgain() throws Exception {
    machines.mend();
    on(1).findsNothing();
    assertThat(on(1).masters().findValuesAsString("role"))
        .containsExactlyInAnyOrder("leads", "follows", "follows");
    on(1).types("seq 100000 | cmp - ~/demo/kept && " + WRITE);
  }

  private static Operator on(int machine) throws Exception {
    return machines.operator(machine);
  }

  private static Said follow(int machine, String written, Object... values) throws Exception {
    return on(machine).types(RECIPES.line(written, values));
  }

  private static ClusterDirectory directory(int machine) throws Exception {
    return new ClusterDirectory(machines.home(machine, ".lockstep").resolve("machine"));
  }

  private static Path master(int machine) throws Exception {
    return directory(machine).data(ClusterDirectory.MASTER);
  }

  private static String address(int machine) throws Exception {
    return MachineFile.read(directory(machine).machineFile()).listen();
  }

  private static void lead(int machine) throws Exception {
    if (!on(1).leader().equals(Machines.address(machine))) {
      on(1).types("lockstep master transfer " + Machines.address(machine));
    }
  }

  // ---- networks and clocks

  @Row("A machine is off, or cut off from the others.")
  void machineIsOff() throws Exception {
    machines.cutPower(3);
    on(1).types(WRITE);
    follow(3, "cluster start");
  }

  @Row("The network of the machine whose master leads fails.")
  void leaderIsCutOff() throws Exception {
    lead(2);
    machines.cut(2);
    on(1).types(WRITE);
  }

  @Row("One machine cannot reach another one, but the others can.")
  void oneLinkFails() throws Exception {
    lead(2);
    on(2).types("mkdir ~/demo && lockstep mount demo ~/demo");
    machines.iptables(1, "-I OUTPUT -d " + address(3) + " -j DROP");
    assertThat(on(1).tries(Operator.briefly(WRITE)).exitCode()).isEqualTo(Operator.TIMED_OUT);
    on(2).types(WRITE + " && lockstep umount ~/demo");
    assertThat(directory(2).logFile(ClusterDirectory.MASTER))
        .content()
        .contains(address(3) + ":14241 answers this master, but not the mount on");
  }

  /** {@link SickMachineIT} loses large packets. */
  @Row("One machine's link loses large packets, or one direction.")
  void linkLosesOneDirection() throws Exception {
    lead(3);
    machines.cut(3, "in");
    on(1).types("timeout 45 sh -c '" + WRITE + "'");
    Await.untilAsserted(
        () -> assertThat(on(1).tries(RECIPES.line("doctor")).out()).contains(address(3)));
  }

  @Row("Clocks differ.")
  void clocksDiffer() throws Exception {
    on(3)
        .types("gcc -shared -fPIC -o ~/ahead.so " + DiskFaults.copy("clock-ahead.c", on(3).home()));
    on(3).types("lockstep cluster stop && LD_PRELOAD=~/ahead.so lockstep cluster start");
    Await.untilAsserted(
        () -> assertThat(follow(1, "cluster status").err()).contains("the clock of"));
    on(3).types("lockstep cluster stop && lockstep cluster start");
  }

  @Row("The address of one machine changes.")
  void oneMachineMoves() throws Exception {
    lead(2);
    String address = Machines.address(22);
    machines.move(2, address);
    follow(2, "cluster start --listen NEW-ADDRESS", address);
    Await.untilAsserted(() -> assertThat(master(3).resolve("masters")).content().contains(address));
  }

  @Row("The addresses of several masters change, or that of the only one.")
  void allMachinesMove() throws Exception {
    on(CLIENT).types(on(1).types("lockstep client add laptop").out());
    List<String> addresses =
        List.of(Machines.address(31), Machines.address(32), Machines.address(33));
    String written = "cluster start --listen ADDRESS --masters HOST,...";
    String all = String.join(",", addresses);
    List<Callable<Said>> starts = new ArrayList<>();
    for (int machine : THREE) {
      machines.move(machine, addresses.get(machine - 1));
      Operator operator = on(machine);
      String line = RECIPES.line(written, addresses.get(machine - 1), all);
      starts.add(() -> operator.types(line));
    }
    ExecutorService terminals = Executors.newFixedThreadPool(2);
    try {
      for (Future<Said> start : terminals.invokeAll(starts)) {
        start.get();
      }
    } finally {
      terminals.shutdown();
    }
    follow(CLIENT, written, Machines.address(CLIENT), all);
    on(CLIENT)
        .types(
            "mkdir ~/demo && lockstep mount demo ~/demo && "
                + WRITE
                + " && lockstep umount ~/demo");
    Await.untilAsserted(
        () -> assertThat(master(3).resolve("masters")).content().contains(addresses.subList(0, 2)));
  }

  // ---- lost masters

  private static void loseMaster(int machine) throws Exception {
    on(machine).types("mv " + master(machine) + " $(mktemp -d -p ~)");
    Await.untilAsserted(
        () -> assertThat(directory(machine).records().live(ClusterDirectory.MASTER)).isEmpty());
  }

  @Row("The directory of one master is lost.")
  void oneMasterIsLost() throws Exception {
    loseMaster(2);
    on(2).finds("has lost its data", "is gone", "cluster start");
    follow(2, "cluster start");
  }

  @Row("The directories of all masters are lost.")
  void allMastersAreLost() throws Exception {
    Path backup = on(1).home().resolve("backup");
    on(1).types("lockstep metadata backup " + backup);
    for (int machine : THREE) {
      loseMaster(machine);
    }
    String advice = ".backup --data " + master(1);
    assertThat(on(1).tries(RECIPES.line("doctor")).out()).contains("has lost its data", advice);
    assertThat(on(1).tries(RECIPES.line("cluster start")).err()).contains(advice);

    follow(1, "metadata restore BACKUP --data DIR", backup, master(1));
    follow(1, "cluster start");
    on(1).finds("has 1 of its 3 masters", "lost", Machines.address(2));
    follow(2, "cluster start");
    on(2).finds("has 2 of its 3 masters", "lost", Machines.address(3));

    String again = RECIPES.line("metadata restore BACKUP --data DIR", backup, master(3));
    assertThat(on(3).tries(again + " && " + RECIPES.line("cluster start")).err())
        .as("a second restore")
        .contains("leads this cluster");
    on(3).types("mkdir -p " + master(3));
    loseMaster(3);
    follow(3, "cluster start");
    assertThat(on(1).masters().findValuesAsString("master"))
        .isEqualTo(THREE.stream().map(Machines::address).toList());
  }

  @Row("The directories of two of three masters are lost.")
  void mostMastersAreLost() throws Exception {
    lead(2);
    loseMaster(1);
    loseMaster(2);
    Path backup = on(3).home().resolve("backup");
    follow(3, "metadata backup BACKUP", backup);
    follow(3, "cluster stop");
    loseMaster(3);
    on(3).types("lockstep metadata restore " + backup + " --data " + master(3));
    for (int machine : List.of(3, 1, 2)) {
      on(machine).types("lockstep cluster start");
    }
  }

  // ---- further machines

  @Row("A machine was cloned, and both copies run.")
  @Order(LAST)
  void machineIsCloned() throws Exception {
    Path copy = directory(5).top();
    on(3)
        .types(
            "lockstep cluster stop && cp -a ~/.lockstep/machine "
                + copy
                + " && lockstep cluster start");
    assertThat(on(5).tries("lockstep cluster start --listen " + Machines.address(5)).err())
        .contains("is a copy");
    Await.untilAsserted(
        () -> assertThat(directory(5).records().live(ClusterDirectory.STORAGE)).isEmpty());
    assertThat(follow(5, "cluster leave").err()).contains("is a clone");
    on(5).types(on(1).types("lockstep cluster token").out());
    on(5).types("lockstep cluster leave");
  }

  @Row("A firewall lets a machine out, but nobody in.")
  @Order(LAST + 1)
  void firewallLetsNobodyIn() throws Exception {
    machines.iptables(5, "-I INPUT -i eth0 -p tcp --syn -j DROP");
    Said said = on(5).tries(on(1).types("lockstep cluster token").out());
    assertThat(said.exitCode()).isEqualTo(1);
    assertThat(said.err()).contains(Machines.address(5) + ":14241");
    machines.mend();
    follow(5, "cluster start");
    on(5).types("lockstep cluster leave");
  }

  @Row("A machine or its disk is lost for good.")
  @Order(LAST + 2)
  void machineIsLost() throws Exception {
    String lost = Machines.address(3);
    machines.cutPower(3);
    machines.cut(3);
    follow(4, "join TOKEN", follow(1, "cluster token").out().replaceFirst(".*<<<", "").trim());
    assertThat(on(1).tries(RECIPES.line("client revoke MACHINE", lost)).err())
        .as("too early")
        .contains("storage remove --gone " + lost, "master remove " + lost);
    follow(1, "storage remove --gone MACHINE", lost);
    follow(1, "master remove MACHINE", lost);
    follow(1, "client revoke MACHINE", lost);
    on(4).finds("has 2 of its 3 masters", "removed", "master add");
    follow(4, "master add");
    assertThat(on(4).types("lockstep events").out()).contains(": add master");
    machines.mend();
    assertThat(on(3).tries("lockstep volume list").err()).contains("revoked");
  }
}
