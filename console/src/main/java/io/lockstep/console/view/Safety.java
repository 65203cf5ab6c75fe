package io.lockstep.console.view;

import io.lockstep.console.view.Redundancy.Condition;
import io.lockstep.tools.cli.views.MasterViews.MasterView;
import io.lockstep.tools.cli.views.ZoneSafety;
import io.lockstep.tools.records.ProcessState;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The answer to "is my data safe?". Immutable.
 *
 * @param tone good, warn or bad
 * @param caveat a risk of how the cluster is built, or that a zone may fail; or empty
 * @param machines so many more may fail, whichever they are, and all volumes go on working; the
 *     same for disks and masters
 */
public record Safety(
    String tone, String sentence, String caveat, int machines, int disks, int masters) {
  /**
   * @param volumes the live ones, by name
   */
  static Safety of(
      Map<String, Redundancy> volumes, List<MachineView> all, int findings, ZoneSafety zones) {
    List<String> voting = new ArrayList<>();
    List<String> votingDisks = new ArrayList<>();
    int voters = 0;
    for (MachineView machine : all) {
      for (MasterView master : machine.masters()) {
        if (master.votes()) {
          voters++;
          if (master.state() == ProcessState.RUNNING
              && master.copies().isEmpty()
              && master.down() == null) {
            voting.add(machine.name());
            String disk = master.disk().filesystem();
            votingDisks.add(disk.isEmpty() ? master.master() : disk);
          }
        }
      }
    }
    int majority = voters / 2 + 1;
    Condition worst =
        volumes.values().stream()
            .map(Redundancy::condition)
            .min(Comparator.naturalOrder())
            .orElse(Condition.COMPLETE);
    List<String> affected =
        volumes.keySet().stream().filter(name -> volumes.get(name).condition() == worst).toList();
    Set<String> disks =
        all.stream()
            .flatMap(machine -> machine.disks().stream())
            .map(disk -> disk.daemon().filesystem())
            .collect(Collectors.toSet());
    int spareDisks = volumes.values().stream().mapToInt(Redundancy::spareDisks).min().orElse(0);
    if (votingDisks.stream().anyMatch(disks::contains)) {
      spareDisks = Math.min(spareDisks, Redundancy.spare(votingDisks, majority));
    }
    String caveat = caveat(all.size(), disks.size(), voters);
    if (caveat.isEmpty() && !zones.mayFail()) {
      caveat = zones.sentence();
    }
    return new Safety(
        tone(worst, findings),
        affected.isEmpty()
            ? "The cluster has no volumes yet."
            : sentence(worst, affected, findings, caveat),
        caveat.isEmpty() ? zones.sentence() : caveat,
        volumes.values().stream()
            .mapToInt(Redundancy::spareMachines)
            .reduce(Redundancy.spare(voting, majority), Math::min),
        spareDisks,
        Math.max(0, voting.size() - majority));
  }

  private static String tone(Condition worst, int findings) {
    return switch (worst) {
      case DAMAGED, UNREADABLE, READ_ONLY -> "bad";
      case DEGRADED, SINGLE -> "warn";
      case COMPLETE -> findings == 0 ? "good" : "warn";
    };
  }

  private static String sentence(
      Condition worst, List<String> affected, int findings, String caveat) {
    String where =
        affected.size() == 1 ? "volume " + affected.getFirst() : affected.size() + " volumes";
    return switch (worst) {
      case DAMAGED -> "Files in " + where + " are damaged.";
      case UNREADABLE -> "Files in " + where + " cannot be read now.";
      case READ_ONLY -> "Files in " + where + " have too few replicas to be written.";
      case DEGRADED -> "All files are there, but replicas are missing in " + where + ".";
      case SINGLE -> "All files are there, but those in " + where + " have only one replica.";
      case COMPLETE -> {
        if (findings > 0) {
          yield "Every file has all its replicas, but something needs attention.";
        }
        yield caveat.isEmpty()
            ? "Your data is safe: every file has all its replicas."
            : "Every file has all its replicas.";
      }
    };
  }

  private static String caveat(int machines, int disks, int voters) {
    if (machines == 1) {
      return "Everything runs on one machine, and would be lost with it.";
    }
    if (disks == 1) {
      return "All replicas are on one disk, and would be lost with it.";
    }
    return voters == 1
        ? "The names of all files depend on one master. With three, one of them may fail."
        : "";
  }
}
