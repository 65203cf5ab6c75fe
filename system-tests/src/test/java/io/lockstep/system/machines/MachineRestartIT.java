package io.lockstep.system.machines;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.Machines;
import io.lockstep.system.rig.Operator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Programs keep their mounts while machines restart or leave. */
@Tag("soak")
@Needs({ROOT, FUSE})
class MachineRestartIT {
  @Test
  void mountIsUpgradedAfterTheMasterOfItsStartHasLeft() throws Exception {
    try (Machines machines = new Machines("new-masters", 2)) {
      Operator old = machines.operator(1);
      Operator next = machines.operator(2);
      next.types(old.types("lockstep cluster init --listen " + Machines.address(1)).out());
      next.types(
          "lockstep volume create v --replicas 1 && mkdir ~/m && lockstep mount "
              + Machines.address(1)
              + ":v ~/m -o handover --secret-file ~/.lockstep/machine/secret && echo kept >~/m/file");

      old.types("lockstep cluster leave");

      assertThat(
              next.types(
                      "lockstep mount upgrade ~/m && cat ~/m/file || ! tail -n 30 ~/.lockstep/mounts/*.log* >&2")
                  .out())
          .endsWith("kept\n");
    }
  }

  @Test
  void masterWithoutADiskLetsOneOfTwoDisksGoOn() throws Exception {
    try (Machines machines = new Machines("no-disk", 3)) {
      Operator second = machines.operator(2);
      Operator small = machines.operator(3);
      String join =
          machines.operator(1).types("lockstep cluster init --listen " + Machines.address(1)).out();
      second.types(join);
      assertThat(small.types(join.strip() + " --no-disk").out()).doesNotContain("storage");
      small.types("lockstep volume create v --replicas 2 --min-replicas 1 && lockstep doctor");
      second.types("mkdir ~/m && lockstep mount v ~/m && echo old >~/m/file && sync -d ~/m/file");

      machines.cut(1);

      second.types("echo new >>~/m/file && sync -d ~/m/file");
      assertThat(small.tries("lockstep doctor").out())
          .contains("the power and the network of " + Machines.address(1))
          .doesNotContain("cluster start --dir");
    }
  }

  @Test
  @Timeout(Await.TEST_SECONDS)
  void snapshotAndMountComeBackOnTheLastMachine() throws Exception {
    try (Machines machines = new Machines("last-machine", 3)) {
      Operator last = machines.operator(1);
      Operator late = machines.operator(2);
      String join = last.types("lockstep cluster init --listen " + Machines.address(1)).out();
      late.types(join);
      machines.operator(3).types(join);
      last.types("mkdir ~/m && lockstep mount demo ~/m && echo same >~/m/a && echo old >~/m/b");
      last.types("lockstep snapshot create demo s && echo new >~/m/b && sync -d ~/m/b ~/m");
      machines.cutPower(2);
      machines.cutPower(3);

      String data = " ~/.lockstep/machine/master";
      last.types("lockstep cluster stop");
      last.types("lockstep metadata restore" + data + " --data" + data);
      last.types("lockstep cluster start");
      last.types("for n in 2 3; do lockstep storage remove --gone 10.77.0.$n; done");
      assertThat(last.types("cat ~/m/.snapshots/s/a ~/m/.snapshots/s/b ~/m/b").out())
          .isEqualTo("same\nold\nnew\n");

      assertThat(late.tries("lockstep master add").err()).contains("master repair --force");
    }
  }

  @Test
  @Timeout(Await.TEST_SECONDS)
  void mountComesWhenTheOtherMachinesDo() throws Exception {
    try (Machines machines = new Machines("late-machines", 2)) {
      Operator first = machines.operator(1);
      Operator small = machines.operator(2);
      small.types(
          first.types("lockstep cluster init --listen " + Machines.address(1)).out().strip()
              + " --no-disk");
      small.types("lockstep volume create v --replicas 1 && mkdir ~/m && lockstep mount v ~/m");
      small.types("echo here >~/m/file && lockstep cluster stop");
      first.types("lockstep cluster stop");

      assertThat(small.tries("lockstep cluster start").err()).contains("the mounts come back");
      first.types("lockstep cluster start");

      Await.untilAsserted(() -> assertThat(small.tries("cat ~/m/file").out()).isEqualTo("here\n"));
    }
  }

  @Test
  void mountsStayOrComeBack() throws Exception {
    try (Machines machines = new Machines("restart", 1)) {
      Operator operator = machines.operator(1);
      String mount = "lockstep mount v ~/'my files' -o noexec";
      operator.types("lockstep cluster init --listen " + Machines.address(1));
      operator.types(
          "lockstep volume create v --replicas 1 && mkdir -m 775 ~/'my files' && " + mount);
      operator.types(
          "exec 3>~/'my files'/log && echo a >&3 && lockstep cluster restart 3>&- && echo b >&3");

      assertThat(operator.types("lockstep cluster stop").err()).contains("my files is unmounted");
      assertThat(operator.types("stat -c %a ~/'my files'").out()).isEqualTo("555\n");
      assertThat(operator.tries("touch ~/'my files'/stray; lockstep cluster start").err())
          .contains("my files is not mounted again", "not empty");
      assertThat(operator.tries("lockstep doctor").out()).contains("my files is missing");

      operator.types("rm ~/'my files'/stray && lockstep cluster start");
      assertThat(operator.types("cat ~/'my files'/log; findmnt ~/'my files'").out())
          .startsWith("a\nb\n")
          .contains("noexec");
      operator.types(mount);

      operator.types("mount -i -o remount,ro,exec,nosuid,nodev lockstep ~/'my files'");
      operator.types("lockstep cluster stop && lockstep cluster start");
      assertThat(operator.types("findmnt -no VFS-OPTIONS ~/'my files'").out())
          .startsWith("ro,nosuid,nodev")
          .doesNotContain("noexec");

      operator.types("lockstep cluster stop && lockstep umount ~/'my files'");
      assertThat(operator.types("lockstep cluster run mounts; stat -c %a ~/'my files'").out())
          .isEqualTo("775\n");
    }
  }
}
