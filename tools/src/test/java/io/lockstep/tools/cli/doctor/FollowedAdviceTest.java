package io.lockstep.tools.cli.doctor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.sets.ReplicaSetController;
import io.lockstep.simulation.disk.SimDisk;
import io.lockstep.tools.cli.doctor.SimulatedMachines.Machine;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.AcceptOldCopies;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RetireDaemon;
import io.lockstep.wire.message.Retirement;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * An operator follows only the first advice of {@code doctor}, again and again. He gives up nothing
 * that can return, unless he is told so. That must end in a healthy cluster with all synced bytes
 * that a surviving disk has.
 */
class FollowedAdviceTest {
  private static final int ROUNDS_MAX = 20;
  private static final Pattern LOSS =
      Pattern.compile("(.*); only if (.*) (?:is|are) lost for good(.*)");
  private static final Pattern MACHINE = Pattern.compile("machine\\d");
  private static final Pattern COMMAND =
      Pattern.compile(
          "lockstep (storage remove --gone|master remove|volume accept-old|metadata restore|cluster token) ?([\\w-]*)");

  enum Fate {
    RUNS,
    REBOOTED,
    KILLED,
    CUT_OFF,
    OFF,
    DISK_FULL,
    DISK_ROLLED_BACK,
    DISK_LOST,
    LOST
  }

  private SimulatedMachines machines;
  private final List<String> heard = new ArrayList<>();

  @ParameterizedTest
  @CsvSource({
    "false, DISK_FULL, DISK_ROLLED_BACK, CUT_OFF",
    "true, OFF, LOST, REBOOTED",
    "false, DISK_ROLLED_BACK, DISK_LOST, LOST",
    "true, RUNS, DISK_LOST, DISK_LOST",
    "false, LOST, LOST, RUNS"
  })
  @Tag("long")
  void adviceLeadsToHealth(boolean firstIsBehind, Fate first, Fate second, Fate third)
      throws Exception {
    try (SimulatedMachines started = new SimulatedMachines()) {
      machines = started;
      machines.save("old");
      machines.snapshot();
      List<SimDisk.Image> images =
          machines.all().stream().map(each -> each.disk.disk().image(true)).toList();
      // A copy of the last seconds cannot be told from its directory.
      machines.pass(15);
      if (firstIsBehind) {
        machines.all().get(0).kill(true);
      }
      machines.save("new");
      machines.killMount();
      strike(List.of(first, second, third), images);

      followAdvice();

      assertThat(machines.read("old")).as("%s", heard).isEqualTo("old");
      if ((keepsAll(first) && !firstIsBehind) || keepsAll(second) || keepsAll(third)) {
        assertThat(machines.read("new")).as("%s", heard).isEqualTo("new");
      }
      if (keepsAll(second) || keepsAll(third)) {
        assertThat(machines.readInSnapshot("old")).as("%s", heard).isEqualTo("old");
      }
      machines.save("later");
    }
  }

  @ParameterizedTest
  @MethodSource("allStates")
  @Tag("soak")
  void adviceLeadsToHealthFromEveryState(boolean firstIsBehind, Fate first, Fate second, Fate third)
      throws Exception {
    adviceLeadsToHealth(firstIsBehind, first, second, third);
  }

  /** The second and the third machine are alike. */
  static List<Arguments> allStates() {
    List<Arguments> states = new ArrayList<>();
    for (Fate first : Fate.values()) {
      for (Fate second : Fate.values()) {
        for (Fate third : EnumSet.range(second, Fate.LOST)) {
          if (survives(first) || survives(second)) {
            states.add(Arguments.of(false, first, second, third));
            states.add(Arguments.of(true, first, second, third));
          }
        }
      }
    }
    return states;
  }

  @Test
  @Tag("long")
  void setThatWaitsForALostMemberIsCaught() {
    Patch.of(ReplicaSetController.class, "givenUp = daemons;", "")
        .assertCaughtBy(() ->
            new FollowedAdviceTest().adviceLeadsToHealth(true, Fate.OFF, Fate.LOST, Fate.REBOOTED));
  }

  /** Only an old copy is left, and {@code accept-old} needs the end of the dead mount's session. */
  @Test
  @Tag("long")
  void leaderThatDoesNotHearARefusedDaemonIsCaught() {
    Patch deaf =
        Patch.of(
            "io.lockstep.metadata.server.Heartbeats",
            "lead.lasting.sessions().onHeard(context.nowNs()); lead.callBacks.onRegister(",
            "lead.callBacks.onRegister(");

    String failure =
        deaf.assertCaughtBy(() ->
            assertDoesNotThrow(() ->
                new FollowedAdviceTest()
                    .adviceLeadsToHealth(false, Fate.DISK_ROLLED_BACK, Fate.DISK_LOST, Fate.LOST)));

    assertThat(failure).contains("first unmount");
  }

  private static boolean survives(Fate fate) {
    return fate != Fate.LOST && fate != Fate.DISK_LOST;
  }

  private static boolean keepsAll(Fate fate) {
    return survives(fate) && fate != Fate.DISK_ROLLED_BACK;
  }

  private void strike(List<Fate> fates, List<SimDisk.Image> images) {
    for (int i = 0; i < fates.size(); i++) {
      Machine machine = machines.all().get(i);
      Fate fate = fates.get(i);
      if (fate == Fate.DISK_FULL) {
        machine.disk.disk().foreignShare(1);
      } else if (fate != Fate.RUNS && fate != Fate.CUT_OFF) {
        machine.kill(fate != Fate.KILLED);
      }
      if (fate == Fate.DISK_ROLLED_BACK) {
        machine.disk.disk().restore(images.get(i));
      }
      machine.lost = fate == Fate.LOST;
      machine.disk.diskMissing(!survives(fate));
      machine.connect(!Set.of(Fate.CUT_OFF, Fate.OFF, Fate.LOST).contains(fate));
      if (!Set.of(Fate.KILLED, Fate.OFF, Fate.LOST).contains(fate)) {
        machine.start();
      }
    }
    // The operator sits at a machine that works.
    if (machines.all().stream().noneMatch(Machine::hasRunningMaster)) {
      tryBringBack(
          machines.all().stream().filter(each -> !each.lost).findFirst().orElseThrow(), true);
    }
  }

  private void followAdvice() throws Exception {
    for (int round = 0; round < ROUNDS_MAX; round++) {
      machines.pass(20);
      List<Finding> findings = machines.doctor();
      if (findings.isEmpty()) {
        return;
      }
      heard.addAll(findings.get(0).lines());
      follow(findings.get(0).plain());
    }
    throw new AssertionError(
        "the advice leads nowhere:\n" + String.join("\n", new LinkedHashSet<>(heard)));
  }

  private void follow(Finding finding) throws Outcome {
    String advice = finding.next();
    if (advice.contains("make that disk larger")) {
      MACHINE
          .matcher(finding.about() + advice)
          .results()
          .forEach(name -> machines.at(name.group()).disk.disk().foreignShare(0));
    }
    Matcher loss = LOSS.matcher(advice);
    String usual = loss.matches() ? loss.group(1) : advice;
    boolean helped = false;
    if (usual.endsWith("lockstep cluster start")) {
      for (MatchResult name : MACHINE.matcher(usual).results().toList()) {
        helped |= tryBringBack(machines.at(name.group()), usual.contains("network"));
      }
    }
    type(usual);
    if (!helped && loss.matches()) {
      for (String name : loss.group(2).split(" and ", -1)) {
        helped |= tryBringBack(machines.at(name), true);
      }
      type(helped ? "" : loss.group(3));
    }
  }

  private static boolean tryBringBack(Machine machine, boolean mendsNetwork) {
    if (machine.lost || !(machine.reached || mendsNetwork)) {
      return false;
    }
    List<Boolean> before = List.of(machine.hasRunningMaster(), machine.disk.host().isUp());
    machine.connect(true);
    machine.start();
    return !before.equals(List.of(machine.hasRunningMaster(), machine.disk.host().isUp()));
  }

  private void type(String steps) throws Outcome {
    for (MatchResult command : COMMAND.matcher(steps).results().toList()) {
      String name = command.group(2);
      switch (command.group(1)) {
        case "storage remove --gone" -> giveUp(machines.at(name));
        case "master remove" -> machines.at(name).votes = false;
        case "cluster token" -> machines.join();
        case "metadata restore" ->
            machines.restoreMetadata(
                machines.at(MACHINE.matcher(steps).results().toList().get(0).group()));
        default ->
            machines.order(
                Request.newBuilder()
                    .setAcceptOldCopies(AcceptOldCopies.newBuilder().setVolume(name)));
      }
    }
  }

  private void giveUp(Machine machine) throws Outcome {
    assertThat(machine.disk.isDiskMissing()).as("%s is lost: %s", machine.name, heard).isTrue();
    RetireDaemon.Builder order =
        RetireDaemon.newBuilder()
            .setDaemon(Convert.message(machine.disk.id()))
            .setRetirement(Retirement.newBuilder().setGone(true));
    machines.order(Request.newBuilder().setRetireDaemon(order));
  }
}
