package io.lockstep.tools.cli;

import io.lockstep.core.Outcome;
import io.lockstep.fs.fuse.FuseControl;
import io.lockstep.fs.fuse.KilledMount;
import io.lockstep.fs.fuse.Mount;
import io.lockstep.fs.fuse.MountFailed;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.doctor.ClientExamination;
import io.lockstep.tools.cli.doctor.Examination;
import io.lockstep.tools.cli.doctor.ExpiryFindings;
import io.lockstep.tools.cli.doctor.HiddenDirectories;
import io.lockstep.tools.cli.doctor.LocalDiagnosis;
import io.lockstep.tools.cli.doctor.LostMetadata;
import io.lockstep.tools.cli.doctor.Precautions;
import io.lockstep.tools.cli.doctor.ToolNotes;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.output.ExitCodes;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.config.SecretFile;
import io.lockstep.tools.mounts.KernelVersion;
import io.lockstep.tools.mounts.MountProbe;
import io.lockstep.wire.identity.Validity;
import io.lockstep.wire.netty.Credentials;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.function.UnaryOperator;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code lockstep doctor}. Confined to the main thread. */
@Command(
    name = "doctor",
    description = {
      "Finds what is wrong, and says what to do.",
      "Checks this machine, and the cluster's processes, disks, replicas, clocks and versions."
          + " It also reports programs that have waited for more than 10 s. It asks only your own"
          + " mounts on this machine directly. It works even if no master answers.",
      "On a client, it checks the certificate, the mounts, and the way to each master and storage daemon.",
      "Exit code 0 if nothing is wrong, 1 otherwise."
    },
    footer = {"", "Example: lockstep doctor"})
final class DoctorCommand implements Callable<Integer> {
  @Mixin private ClusterOptions cluster;
  @Mixin private OutputOptions output;

  @Option(
      names = "--no-fuse",
      description = "do not check whether this machine or container can mount")
  private boolean storesOnly;

  private final List<Finding> found = new ArrayList<>();
  private UnaryOperator<String> advice = UnaryOperator.identity();

  @Override
  public Integer call() throws UserError, Outcome, IOException {
    KilledMount.all().stream().map(LocalDiagnosis::killed).distinct().forEach(found::add);
    if (!storesOnly) {
      examineMachine();
      ToolNotes.of(Path.of("/"))
          .forEach(text -> output.err().println("note: " + Words.oneLine(text)));
    }
    try {
      examine(cluster.find());
    } catch (UserError e) {
      found.addAll(HiddenDirectories.ofMachine(cluster.namedDirectory()));
      if (ClusterDirectory.machines().isEmpty() && found.isEmpty()) {
        LostMetadata.ofUnusedDisks().ifPresent(text -> output.err().println("note: " + text));
        output.err().flush();
      }
      // Without FUSE there is often no cluster either, and the reason matters more.
      if (found.isEmpty()) {
        throw e;
      }
    }
    if (output.isJson()) {
      output.print(found.stream().map(Finding::plain).map(this::completed).toList());
    } else {
      print(output.out());
    }
    return found.isEmpty() ? 0 : ExitCodes.FAILED;
  }

  /** Sets what adds the options that name the cluster to the commands in a text. */
  void completeAdviceWith(UnaryOperator<String> completion) {
    advice = completion;
  }

  private Finding completed(Finding finding) {
    return new Finding(
        finding.about(),
        finding.state(),
        advice.apply(finding.why()),
        advice.apply(finding.next()));
  }

  boolean printsProse() {
    return !output.isJson();
  }

  private void print(PrintWriter out) {
    for (Finding each : found) {
      each.lines().stream().map(advice).forEach(out::println);
    }
    if (found.isEmpty()) {
      out.println("nothing is wrong");
    }
    out.flush();
  }

  private void remind(AdminConnection connection, Examination.Answers answers) {
    UpgradeCommand.maybeRemind(answers.status(), cluster, output.err());
    for (Finding each : Precautions.of(connection, answers, cluster.words())) {
      output.err().println("note: " + each.what() + ": " + each.why() + "; " + each.next());
    }
  }

  private void examineMachine() {
    try {
      Mount.checkMachine(false);
      Mount.checkFusermount();
      KernelVersion.warnings().forEach(text -> output.err().println("warning: " + text));
      FuseControl.warning().ifPresent(text -> output.err().println("warning: " + text));
    } catch (MountFailed e) {
      String[] parts = e.getMessage().split(": ", 2);
      found.add(new Finding("this machine", "cannot mount", parts[0], parts[parts.length - 1]));
    }
  }

  private void examine(ClusterAddress address) throws UserError, Outcome, IOException {
    if (SecretFile.read(address.secretFile()) instanceof Credentials.Certificate own) {
      Validity validity = own.key().validity();
      Optional<Finding> refused = ExpiryFindings.refused(own.holder(), validity, Instant.now());
      if (refused.isPresent()) {
        found.add(refused.get());
        return;
      }
      if (own.holder().isClient()) {
        examineClient(address, validity);
        return;
      }
    }
    try (AdminConnection connection = AdminConnection.open(address)) {
      Examination examination = Examination.of(cluster, address, connection, MountProbe.OPEN);
      found.addAll(examination.findings());
      examination.answers().ifPresent(answers -> remind(connection, answers));
    }
    Optional<ClusterDirectory> local = cluster.local(address);
    if (local.isPresent()) {
      LocalDiagnosis.doubtfulDisks(local.get())
          .forEach(text -> output.err().println(Words.oneLine("note: " + text)));
    }
  }

  private void examineClient(ClusterAddress address, Validity validity)
      throws UserError, IOException {
    try (AdminConnection connection = AdminConnection.open(address)) {
      ClientExamination examination =
          ClientExamination.of(address, cluster.local(address), connection, validity);
      found.addAll(examination.findings());
      examination.notes().forEach(text -> output.err().println("note: " + text));
    }
  }
}
