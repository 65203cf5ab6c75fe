package io.lockstep.tools.cli.doctor;

import io.lockstep.core.Shell;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.views.MasterViews;
import io.lockstep.tools.cli.views.MasterViews.MasterView;
import io.lockstep.tools.cli.views.Remedies;
import io.lockstep.tools.records.ProcessState;
import io.lockstep.wire.message.DownReason;
import java.util.List;
import java.util.Optional;

/** Says how a cluster of machines goes on without masters that never return. Immutable. */
final class MasterLoss {
  private MasterLoss() {}

  /** Adds the way out to a finding about a silent master, while another one leads. */
  static Finding addTo(Finding finding, List<MasterView> masters, String cluster) {
    return silent(masters).stream()
        .filter(name -> MasterViews.named(name).equals(finding.about()))
        .findAny()
        .map(name ->
            finding.unlessLost(
                List.of(name), ": lockstep master remove " + Shell.quote(name) + cluster))
        .orElse(finding);
  }

  /** Empty unless silent machines are why no master leads. */
  static Optional<Finding> ofMajority(List<MasterView> masters) {
    List<MasterView> voters = masters.stream().filter(MasterView::votes).toList();
    List<String> silent = silent(voters);
    long away = silent.size() + voters.stream().filter(MasterLoss::mends).count();
    if (silent.isEmpty() || 2 * away < voters.size()) {
      return Optional.empty();
    }
    Finding finding =
        new Finding(
            "no master",
            "leads",
            "more than half of the masters have to run, and these do not answer: "
                + String.join(", ", silent)
                + "; or this machine is cut off from them",
            Remedies.forAbsent(silent));
    List<MasterView> left = masters.stream().filter(MasterLoss::runs).toList();
    return Optional.of(
        finding.unlessLost(
            silent,
            left.size() == 1
                ? restore(left.getFirst())
                : ", restore the metadata as docs/machines.md says"));
  }

  private static String restore(MasterView last) {
    String data = last.disk().directory().isEmpty() ? "DIR" : Shell.quote(last.disk().directory());
    return (", give up the last changes that only they have, on %s:"
            + " lockstep cluster stop, then lockstep metadata restore %s --data %s, then lockstep cluster start")
        .formatted(last.master(), data, data);
  }

  private static List<String> silent(List<MasterView> masters) {
    return masters.stream()
        .filter(master -> !runs(master) && !mends(master))
        .map(MasterView::master)
        .filter(Remedies::isMachine)
        .sorted()
        .toList();
  }

  /** It has no vote meanwhile, but its machine is there, and it has a finding of its own. */
  private static boolean mends(MasterView master) {
    return !runs(master)
        && master.down() != null
        && master.down().kind() == DownReason.Kind.MENDING;
  }

  private static boolean runs(MasterView master) {
    return master.state() == ProcessState.RUNNING;
  }
}
