package io.lockstep.tools.cli;

import io.lockstep.core.Outcome;
import io.lockstep.core.Shell;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.CommandGroup;
import io.lockstep.tools.cli.options.VolumeName;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.Table;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cli.views.MasterViews;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.TokenText;
import io.lockstep.wire.message.CreateToken;
import io.lockstep.wire.message.GrantMessage;
import io.lockstep.wire.message.IdentityRow;
import io.lockstep.wire.message.JoinToken;
import io.lockstep.wire.message.ListIdentities;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RevokeIdentity;
import io.lockstep.wire.message.RoleMessage;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code lockstep client ...}. Confined to the main thread. */
@Command(
    name = "client",
    description = "Manages clients: machines that only mount volumes.",
    subcommands = {
      ClientCommand.Add.class,
      ClientCommand.ListAll.class,
      ClientCommand.Revoke.class,
    },
    footer = {"", "Example: lockstep client add laptop --volume photos --read-only"})
final class ClientCommand extends CommandGroup {
  ClientCommand() {
    super("command");
  }

  /**
   * One client as JSON shows it. Immutable.
   *
   * @param state invited, valid or revoked
   * @param volume that it may mount; empty = all
   * @param sinceMs of the state, since 1970; for one that is invited, when its token expires
   */
  record ClientView(
      String name,
      String state,
      String volume,
      boolean readOnly,
      int sessions,
      long sinceMs,
      boolean provisioner) {
    static ClientView of(IdentityRow row) {
      GrantMessage grant = row.getGrants(0);
      boolean revoked = row.getRevokedNs() != 0;
      boolean invited = row.getInvitedUntilNs() != 0;
      long ns =
          Math.max(row.getInvitedUntilNs(), revoked ? row.getRevokedNs() : row.getEnrolledNs());
      return new ClientView(
          row.getName(),
          revoked ? "revoked" : invited ? "invited" : "valid",
          grant.getVolume(),
          grant.getReadOnly(),
          row.getSessions(),
          TimeUnit.NANOSECONDS.toMillis(ns),
          grant.getRole() == RoleMessage.PROVISIONER);
    }
  }

  /** Machines of the cluster have other roles, too. */
  private static boolean isClient(IdentityRow row) {
    return row.getGrantsCount() > 0
        && row.getGrantsList().stream()
            .allMatch(
                grant ->
                    grant.getRole() == RoleMessage.CLIENT
                        || grant.getRole() == RoleMessage.PROVISIONER);
  }

  private static List<IdentityRow> identities(AdminConnection connection) throws Outcome {
    Request list =
        Request.newBuilder().setListIdentities(ListIdentities.getDefaultInstance()).build();
    return connection.ask(list, ClusterOptions.ASK_NS).getListIdentities().getIdentitiesList();
  }

  @Command(
      name = "add",
      description = {
        "Prints the command that lets another machine mount volumes of this cluster.",
        "The printed command contains a secret. It works once, within 24 hours."
      },
      mixinStandardHelpOptions = true,
      footer = {"", "Example: lockstep client add laptop --volume photos --read-only"})
  static final class Add implements Callable<Integer> {
    private static final int DAY_S = 86_400;

    @Mixin private ClusterOptions cluster;
    @Mixin private OutputOptions output;

    @Parameters(paramLabel = "NAME", description = "a unique name for the client")
    private String name;

    @Option(
        names = "--volume",
        paramLabel = "NAME",
        description = "let the client mount only this volume (default: all)",
        converter = VolumeName.Converter.class)
    private VolumeName volume;

    @Option(names = "--read-only", description = "let the client only read")
    private boolean readOnly;

    @Option(
        names = "--provisioner",
        description =
            "print a token for the Kubernetes driver instead. It does not expire, and lets the driver"
                + " create volumes and use those that it owns.")
    private boolean provisioner;

    /** What JSON shows. Immutable. */
    record Invitation(String name, String token, String command) {}

    @Override
    public Integer call() throws UserError, Outcome {
      if (provisioner && (volume != null || readOnly)) {
        throw UserError.misuse(
            "--provisioner takes no --volume or --read-only; lockstep volume set --owner gives it a volume");
      }
      GrantMessage grant =
          GrantMessage.newBuilder()
              .setRole(provisioner ? RoleMessage.PROVISIONER : RoleMessage.CLIENT)
              .setVolume(volume == null ? "" : volume.text())
              .setReadOnly(readOnly)
              .build();
      CreateToken create =
          CreateToken.newBuilder()
              .setName(name)
              .addGrants(grant)
              .setUses(1)
              .setLifeS(DAY_S)
              .build();
      try (AdminConnection connection = cluster.connect()) {
        JoinToken token =
            connection
                .ask(Request.newBuilder().setCreateToken(create).build(), ClusterOptions.ASK_NS)
                .getCreateToken()
                .getToken();
        String command = provisioner ? "" : TokenText.command(token);
        if (output.isJson()) {
          output.print(new Invitation(name, TokenText.of(token), command));
        } else if (provisioner) {
          output
              .err()
              .println(
                  "This token is a secret. It works until you revoke "
                      + name
                      + ", or add it again:");
          output.err().flush();
          output.out().println(TokenText.of(token));
          output.out().flush();
        } else {
          output.err().println("Run this on " + name + " within 24 hours. It works once:");
          output.err().flush();
          output.out().println(command);
          output.out().flush();
        }
      }
      return 0;
    }
  }

  @Command(
      name = "list",
      description = "Lists the clients, with what each may mount.",
      mixinStandardHelpOptions = true,
      footer = {"", "Example: lockstep client list --output json"})
  static final class ListAll implements Callable<Integer> {
    @Mixin private ClusterOptions cluster;
    @Mixin private OutputOptions output;

    @Override
    public Integer call() throws UserError, Outcome {
      try (AdminConnection connection = cluster.connect()) {
        List<ClientView> clients =
            identities(connection).stream()
                .filter(ClientCommand::isClient)
                .map(ClientView::of)
                .toList();
        Table table = new Table("CLIENT", "STATE", "VOLUME", "ACCESS", "MOUNTS", "SINCE");
        for (ClientView client : clients) {
          boolean invited = client.state().equals("invited");
          table.row(
              client.name(),
              client.state(),
              client.provisioner()
                  ? "its own"
                  : client.volume().isEmpty() ? "all" : client.volume(),
              client.readOnly() ? "read" : "read and write",
              client.sessions(),
              invited && client.provisioner()
                  ? ""
                  : (invited ? "until " : "") + Words.time(client.sinceMs()));
        }
        output.print(clients, table);
      }
      return 0;
    }
  }

  @Command(
      name = "revoke",
      description = {
        "Shuts a client out: its mounts end within 5 seconds, and it cannot come back.",
        "Its name cannot be used again."
      },
      mixinStandardHelpOptions = true,
      footer = {"", "Example: lockstep client revoke laptop"})
  static final class Revoke implements Callable<Integer> {
    @Spec private CommandSpec spec;
    @Mixin private ClusterOptions cluster;

    @Parameters(
        paramLabel = "NAME",
        description = "name of the client, or of a lost machine that was removed")
    private String name;

    @Option(
        names = "--force",
        description = "revoke even a machine that is still part of the cluster, or an unknown name")
    private boolean force;

    @Override
    public Integer call() throws UserError, Outcome {
      try (AdminConnection connection = cluster.connectToDestroy()) {
        boolean isMachine =
            identities(connection).stream()
                .anyMatch(row -> row.getName().equals(name) && !isClient(row));
        if (isMachine && !force) {
          refuseIfNeeded(connection);
        }
        RevokeIdentity revoke =
            RevokeIdentity.newBuilder().setName(name).setUnknownOk(force).build();
        int ended =
            connection
                .ask(Request.newBuilder().setRevokeIdentity(revoke).build(), ClusterOptions.ASK_NS)
                .getRevokeIdentity()
                .getSessionsCount();
        PrintWriter out = spec.commandLine().getOut();
        out.println(
            "revoked " + name + ", which had " + ended + (ended == 1 ? " mount" : " mounts"));
        out.flush();
      }
      return 0;
    }

    /** The cluster would lose a replica or a vote with a machine that has not been removed. */
    private void refuseIfNeeded(AdminConnection connection) throws Outcome, UserError {
      List<String> steps = new ArrayList<>();
      connection.status(ClusterOptions.ASK_NS).getDaemonsList().stream()
          .filter(daemon -> daemon.getMachine().equals(name))
          .forEach(
              daemon ->
                  steps.add("lockstep storage remove --gone " + Shell.quote(daemon.getName())));
      if (MasterViews.of(connection).stream().anyMatch(master -> master.master().equals(name))) {
        steps.add("lockstep master remove " + Shell.quote(name));
      }
      if (!steps.isEmpty()) {
        throw UserError.failed(
            "'%s' is a machine of this cluster: let it go with 'lockstep cluster leave' there,"
                + " or shut it out with --force; if it is lost, first run: %s",
            name, String.join(" && ", steps));
      }
    }
  }
}
