package io.lockstep.tools.cli.quota;

import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.metadata.namespace.Accounts;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.VolumeName;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.NameService;
import io.lockstep.tools.config.QuotaText;
import io.lockstep.wire.message.AccountRow;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetQuota;
import io.lockstep.wire.posix.AccountIds.Kind;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code lockstep quota set}. Confined to the main thread. */
@Command(
    name = "set",
    description = {
      "Sets or removes the quota of a user, a group or a directory. The volume can stay in use.",
      "Calls that would exceed a quota fail with EDQUOT. The command waits until existing files are"
          + " counted."
    },
    footer = {
      "",
      "Example: lockstep quota set home --user alice 100GiB",
      "Example: lockstep quota set home/physics 2TiB --max-files 1000000"
    })
final class QuotaSetCommand implements Callable<Integer> {
  private static final long POLL_MS = 100;

  /** After so many polls, the command says why it waits. */
  private static final int SILENT_POLLS = 20;

  @Mixin private ClusterOptions cluster;
  @Mixin private OutputOptions output;

  @Parameters(
      index = "0",
      paramLabel = "VOLUME[/DIR]",
      description = "name of the volume, and for a directory its path from the volume's root")
  private String place;

  @Parameters(
      index = "1",
      arity = "0..1",
      paramLabel = "SIZE",
      description =
          "the most space that the files may use, counting one copy of each; none removes the limit")
  private String size;

  @Option(
      names = "--user",
      paramLabel = "USER",
      description = "limit the files of this user, given by name or number")
  private String user;

  @Option(
      names = "--group",
      paramLabel = "GROUP",
      description = "limit the files of this group, given by name or number")
  private String group;

  @Option(
      names = "--each-user",
      description = "set the default for users without a limit of their own, except root")
  private boolean eachUser;

  @Option(
      names = "--max-files",
      paramLabel = "N",
      description = "the most files and directories; none removes the limit")
  private String maxFiles;

  @Override
  public Integer call() throws UserError, Outcome, InterruptedException {
    List<String> names = Stream.of(place.split("/", -1)).filter(name -> !name.isEmpty()).toList();
    if (names.isEmpty() || place.startsWith("/") || place.startsWith(".")) {
      throw UserError.misuse(
          "\"%s\" does not begin with the name of a volume: expected VOLUME or VOLUME/DIR, like"
              + " home/physics, not a path on this machine",
          place);
    }
    VolumeName volume = new VolumeName(names.getFirst());
    SetQuota request = request(volume, names.subList(1, names.size()));
    try (AdminConnection connection = cluster.connect()) {
      volume.find(connection, Times.DEFAULT.operationNs());
      connection.ask(
          Request.newBuilder().setSetQuota(request).build(), Times.DEFAULT.operationNs());
      awaitCount(connection, volume);
      QuotaListing listing = QuotaListing.fetch(connection, volume, row -> isOf(request, row));
      listing.print(output);
      if (listing.rows().stream()
          .anyMatch(row -> Accounts.bytesLeft(row) < 0 || Accounts.filesLeft(row) < 0)) {
        output.err().println("warning: the quota is exceeded already, so the files cannot grow");
        output.err().flush();
      }
    }
    return 0;
  }

  private SetQuota request(VolumeName volume, List<String> path) throws UserError {
    long subjects =
        Stream.of(user != null, group != null, eachUser, !path.isEmpty()).filter(is -> is).count();
    if (subjects != 1) {
      throw UserError.misuse(
          subjects == 0
              ? "whose quota? Give --user, --group, --each-user or VOLUME/DIR. For the whole volume,"
                  + " use lockstep volume set NAME --quota SIZE"
              : "give only one of --user, --group, --each-user and VOLUME/DIR: the quota of a user"
                  + " or group holds in the whole volume");
    }
    if (size == null && maxFiles == null) {
      throw UserError.misuse("nothing to set: give a SIZE like 50GiB, or --max-files N, or both");
    }
    if (Stream.of(size, maxFiles).anyMatch(limit -> limit != null && limit.matches("0+"))) {
      throw UserError.misuse(
          "a limit of 0 could mean nothing or everything: give none to remove it, or"
              + " --max-files 1 to stop new files");
    }
    SetQuota.Builder request = SetQuota.newBuilder().setVolume(volume.text());
    if (size != null) {
      request.setMaxBytes(QuotaText.bytes("SIZE", size));
    }
    if (maxFiles != null) {
      request.setMaxFiles(QuotaText.files("--max-files", maxFiles));
    }
    if (user != null) {
      request.setUser(NameService.USERS.number(user));
    } else if (group != null) {
      request.setGroup(NameService.GROUPS.number(group));
    } else if (eachUser) {
      request.setEachUser(true);
    } else {
      request.setDirectory("/" + String.join("/", path));
    }
    return request.build();
  }

  private void awaitCount(AdminConnection connection, VolumeName volume)
      throws Outcome, InterruptedException {
    for (int polls = 1;
        QuotaListing.page(connection, volume, Long.MAX_VALUE).getCounting();
        polls++) {
      if (polls == SILENT_POLLS) {
        output.err().println("the quota is set; counting the files, which goes on after Ctrl-C");
        output.err().flush();
      }
      Thread.sleep(POLL_MS);
    }
  }

  private static boolean isOf(SetQuota request, AccountRow row) {
    return switch (request.getSubjectCase()) {
      case USER -> row.getAccount() == Kind.USER.account(request.getUser());
      case GROUP -> row.getAccount() == Kind.GROUP.account(request.getGroup());
      case EACH_USER -> row.getAccount() == Kind.USER.any();
      case DIRECTORY, SUBJECT_NOT_SET -> row.getPath().equals(request.getDirectoryBytes());
    };
  }
}
