package io.lockstep.console;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.check.ScrubRun;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.VolumeName;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.Rebuild;
import io.lockstep.tools.cluster.RootOwner;
import io.lockstep.tools.config.QuotaText;
import io.lockstep.wire.message.ConfigureVolume;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.CreateVolume;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetRepair;
import io.lockstep.wire.message.VolumeOptions;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine.TypeConversionException;

/**
 * One change that the page asks for. These are all that it can make, and none destroys data.
 * Confined to its caller.
 */
record Action(AdminConnection connection, Map<String, String> form) {
  private static final long CHANGE_NS = TimeUnit.SECONDS.toNanos(60);

  void run(String name) throws UserError, Outcome {
    switch (name) {
      case "create-volume" -> createVolume();
      case "create-snapshot" -> createSnapshot();
      case "set-quota" -> setQuota();
      case "scrub" -> new ScrubRun(connection, _ -> {}).begin(volume().find(connection));
      case "drain" -> Rebuild.drain(connection, daemon(), false);
      case "cancel-drain" -> Rebuild.cancel(connection, daemon());
      case "pause-repairs" -> pauseRepairs(true);
      case "resume-repairs" -> pauseRepairs(false);
      default -> throw UserError.misuse("the console has no action \"%s\"", name);
    }
  }

  private void createVolume() throws UserError, Outcome {
    String replicas = field("replicas");
    if (!replicas.matches("[1-7]")) {
      throw UserError.misuse("the number of replicas is \"%s\", expected 1 to 7", replicas);
    }
    ask(
        Request.newBuilder()
            .setCreateVolume(
                CreateVolume.newBuilder()
                    .setName(volume().text())
                    .setReplicas(Integer.parseInt(replicas))
                    .setRoot(RootOwner.ofThisUser())
                    .setRequestId(AdminConnection.newRequestId())));
  }

  private void createSnapshot() throws UserError, Outcome {
    ask(
        Request.newBuilder()
            .setCreateSnapshot(
                CreateSnapshot.newBuilder()
                    .setVolume(volume().text())
                    .setName(field("name"))
                    .setRequestId(AdminConnection.newRequestId())));
  }

  /** An empty field leaves its limit as it is. */
  private void setQuota() throws UserError, Outcome {
    VolumeOptions.Builder limits = VolumeOptions.newBuilder();
    if (!field("space").isEmpty()) {
      limits.setQuotaBytes(QuotaText.bytes("the space", field("space")));
    }
    if (!field("files").isEmpty()) {
      limits.setFilesMax(QuotaText.files("the number of files", field("files")));
    }
    ask(
        Request.newBuilder()
            .setConfigureVolume(
                ConfigureVolume.newBuilder().setName(volume().text()).setOptions(limits)));
  }

  private ByteString daemon() throws UserError, Outcome {
    DaemonRow daemon =
        connection.status(ClusterOptions.ASK_NS).getDaemonsList().stream()
            .filter(row -> Words.id(row.getDaemon()).equals(field("daemon")))
            .findFirst()
            .orElseThrow(() ->
                UserError.failed("the cluster has no disk with the id \"%s\"", field("daemon")));
    return daemon.getDaemon();
  }

  private void pauseRepairs(boolean paused) throws UserError, Outcome {
    ask(Request.newBuilder().setSetRepair(SetRepair.newBuilder().setPaused(paused)));
  }

  private VolumeName volume() throws UserError {
    try {
      return new VolumeName.Converter().convert(field("volume"));
    } catch (TypeConversionException e) {
      throw UserError.misuse("%s", e.getMessage());
    }
  }

  private String field(String name) {
    return form.getOrDefault(name, "").strip();
  }

  private void ask(Request.Builder request) throws Outcome {
    connection.ask(request.build(), CHANGE_NS);
  }
}
