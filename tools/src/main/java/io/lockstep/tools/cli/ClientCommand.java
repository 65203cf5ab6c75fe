package io.lockstep.tools.cli;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Shell;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.CommandGroup;
import io.lockstep.tools.cli.options.IfMissing;
import io.lockstep.tools.cli.options.RightsOptions;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.Table;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cli.views.MasterViews;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClientRights;
import io.lockstep.tools.cluster.Clients;
import io.lockstep.tools.cluster.TokenText;
import io.lockstep.tools.config.Differences;
import io.lockstep.wire.identity.Grant;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.CreateToken;
import io.lockstep.wire.message.GrantMessage;
import io.lockstep.wire.message.IdentityRow;
import io.lockstep.wire.message.JoinToken;
import io.lockstep.wire.message.ListVolumes;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RevokeIdentity;
import io.lockstep.wire.message.RoleMessage;
import io.lockstep.wire.message.VolumeRow;
import java.io.PrintWriter;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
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
   * @param state invited, valid, expired, revoked, or unknown if it may have expired
   * @param volume that it may mount, or several with commas between them; empty = all
   * @param readOnly whether it may write none of them
   * @param sinceMs of the state, since 1970; for one that is invited, when its token expires
   * @param expiresMs when its certificate ends, since 1970; null if it has none that needs renewal
   * @param maybeRenewed whether the certificate may last longer than that
   * @param mirror whether it is the mirror of its volume, and mounts nothing
   */
  record ClientView(
      String name,
      String state,
      String volume,
      boolean readOnly,
      int sessions,
      long sinceMs,
      boolean provisioner,
      Long expiresMs,
      boolean maybeRenewed,
      List<ClientRights.VolumeRight> volumes,
      boolean mirror) {
    static ClientView of(IdentityRow row, Instant now) {
      GrantMessage grant = row.getGrants(0);
      ClientRights rights = ClientRights.of(row).orElse(ClientRights.ALL);
      boolean revoked = row.getRevokedNs() != 0;
      long ns =
          Math.max(row.getInvitedUntilNs(), revoked ? row.getRevokedNs() : row.getEnrolledNs());
      return new ClientView(
          row.getName(),
          state(row, now),
          rights.names(),
          rights.readOnly(),
          row.getSessions(),
          TimeUnit.NANOSECONDS.toMillis(ns),
          grant.getRole() == RoleMessage.PROVISIONER,
          revoked || row.getExpiresNs() == 0
              ? null
              : TimeUnit.NANOSECONDS.toMillis(row.getExpiresNs()),
          !revoked && row.getMaybeRenewed(),
          rights.volumes(),
          grant.getMirror());
    }

    private static String state(IdentityRow row, Instant now) {
      if (row.getRevokedNs() != 0) {
        return "revoked";
      }
      if (row.getInvitedUntilNs() != 0) {
        return "invited";
      }
      if (!Clients.hasEnded(row, now)) {
        return "valid";
      }
      if (row.getMaybeRenewed()) {
        return row.getSessions() > 0 ? "valid" : "unknown";
      }
      return "expired";
    }

    String expiry() {
      return expiresMs == null ? "-" : Words.time(expiresMs) + (maybeRenewed ? " or later" : "");
    }
  }

  /** Like "read", or for mixed rights "read and write home; read tools". */
  private static String accessOf(ClientRights rights, String reading, String writing) {
    Map<Boolean, String> names =
        rights.volumes().stream()
            .collect(
                Collectors.groupingBy(
                    ClientRights.VolumeRight::readOnly,
                    Collectors.mapping(ClientRights.VolumeRight::volume, Collectors.joining(","))));
    if (names.size() == 1) {
      return rights.readOnly() ? reading : writing;
    }
    return writing + " " + names.get(false) + "; " + reading + " " + names.get(true);
  }

  /** Machines of the cluster have other roles, too. */
  private static boolean isClient(IdentityRow row) {
    return row.getGrantsCount() > 0
        && row.getGrantsList().stream()
            .allMatch(grant ->
                grant.getRole() == RoleMessage.CLIENT
                    || grant.getRole() == RoleMessage.PROVISIONER);
  }

  private static List<IdentityRow> identities(AdminConnection connection) throws Outcome {
    return Clients.list(connection).getIdentitiesList();
  }

  @Command(
      name = "add",
      description = {
        "Prints the command that lets another machine mount volumes of this cluster.",
        "A new client gets the cluster's only volume. If there are several, give --volume or --all-volumes.",
        "The printed command contains a secret. It works once, within 24 hours.",
        "Run it again for a client whose certificate has expired. The client keeps its rights,"
            + " except for those that an option changes. Wider rights are recorded as an event."
      },
      footer = {"", "Example: lockstep client add laptop --volume home --volume photos:ro"})
  static final class Add implements Callable<Integer> {
    private static final int DAY_S = 86_400;

    @Mixin private ClusterOptions cluster;
    @Mixin private OutputOptions output;

    @Parameters(paramLabel = "NAME", description = "a unique name for the client")
    private String name;

    @Mixin private RightsOptions options;

    @Option(
        names = "--provisioner",
        description =
            "print a token for the Kubernetes driver instead. It does not expire, and lets the driver"
                + " create volumes and use those that it owns.")
    private boolean provisioner;

    @Mixin private MirrorRight mirror;
    @Mixin private IfMissing ifMissing;

    /** What JSON shows. Token and command are empty if nothing has changed. Immutable. */
    record Invitation(String name, String token, String command, boolean changed) {}

    @Override
    public Integer call() throws UserError, Outcome {
      options.refuseContradictions(provisioner);
      mirror.refuseContradictions(provisioner || options.isAnyGiven());
      try (AdminConnection connection = cluster.connect()) {
        mirror.refuseOtherUse(identities(connection), name);
        if (ifMissing.isGiven() && hasJoined(connection)) {
          if (!output.isJson()) {
            return ifMissing.report(false);
          }
          output.print(new Invitation(name, "", "", false));
          return 0;
        }
        JoinToken token =
            provisioner
                ? create(connection, List.of(Grant.of(Role.PROVISIONER).message()))
                : mirror.isGiven() ? inviteMirror(connection) : invite(connection);
        String command = provisioner ? "" : TokenText.command(token);
        if (output.isJson()) {
          output.print(new Invitation(name, TokenText.of(token), command, true));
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
          String where = mirror.isGiven() ? "a server of " + name : name;
          output.err().println("Run this on " + where + " within 24 hours. It works once:");
          output.err().flush();
          output.out().println(command);
          output.out().flush();
        }
      }
      return output.isJson() ? 0 : ifMissing.report(true);
    }

    /**
     * Fails if the client has other rights. One that is only invited, or whose certificate has
     * expired, needs a new token: nobody can print the former one again.
     */
    private boolean hasJoined(AdminConnection connection) throws Outcome, UserError {
      Optional<IdentityRow> row =
          identities(connection).stream().filter(each -> each.getName().equals(name)).findFirst();
      if (row.isEmpty() || !isClient(row.get())) {
        // The master refuses a token for the name of a server.
        return false;
      }
      ClientView is = ClientView.of(row.get(), Instant.now());
      Differences differences = new Differences();
      differences.compare("it", kind(is.provisioner()), kind(provisioner));
      ClientRights held = new ClientRights(is.volumes());
      ClientRights asked = options.applyTo(held);
      differences.compare("its volume", volumes(held), volumes(asked));
      if (held.names().equals(asked.names()) || held.readOnly() != asked.readOnly()) {
        differences.compare("its access", access(held), access(asked));
      }
      differences.refuse(
          "client " + name + " exists already", "to change its rights, leave out --if-missing");
      // A new token of a provisioner would end the one that Kubernetes has.
      return is.state().equals("valid") || (provisioner && is.state().equals("invited"));
    }

    private static String kind(boolean provisioner) {
      return provisioner ? "a provisioner" : "a client";
    }

    private static String volumes(ClientRights rights) {
      return rights.names().isEmpty() ? "all" : rights.names();
    }

    private static String access(ClientRights rights) {
      return accessOf(rights, "read-only", "read-write");
    }

    private JoinToken inviteMirror(AdminConnection connection) throws Outcome, UserError {
      mirror.allow(connection, name, /* dryRun= */ true);
      JoinToken token = create(connection, List.of(mirror.grant()));
      mirror.allow(connection, name, /* dryRun= */ false);
      return token;
    }

    private JoinToken invite(AdminConnection connection) throws Outcome, UserError {
      Optional<ClientRights> kept = ClientRights.kept(Clients.list(connection), name);
      ClientRights before = kept.orElse(ClientRights.ALL);
      ClientRights rights =
          options.applyTo(
              kept.isPresent() || options.choosesVolumes() ? before : onlyVolume(connection));
      JoinToken token;
      try {
        token = create(connection, rights.grants());
      } catch (Outcome e) {
        if (e.code() == ErrorCode.NOT_FOUND && !options.namesVolumes()) {
          throw UserError.failed(
              "%s volume of client %s was deleted: give --volume NAME for each that it needs, or --all-volumes",
              rights.volumes().size() == 1 ? "the" : "a", name);
        }
        throw e;
      }
      String said = name + " may " + rights.words();
      if (kept.isPresent()) {
        said += rights.equals(before) ? ", as before" : "; before, it could " + before.words();
      }
      if (rights.exceed(before)) {
        connection.note("widen-client", name, "with its new token, client " + said);
      }
      if (!output.isJson()) {
        output.err().println("With this token, " + said + ".");
      }
      return token;
    }

    private ClientRights onlyVolume(AdminConnection connection) throws Outcome, UserError {
      Request list = Request.newBuilder().setListVolumes(ListVolumes.getDefaultInstance()).build();
      List<String> volumes =
          connection.ask(list, ClusterOptions.ASK_NS).getListVolumes().getVolumesList().stream()
              .filter(row -> !row.getState().equals("DELETING"))
              .map(VolumeRow::getName)
              .toList();
      if (volumes.size() != 1) {
        throw UserError.misuse(
            "the cluster has %s; give --volume NAME for each that %s needs, or --all-volumes, which includes later ones",
            volumes.isEmpty() ? "no volume yet" : volumes.size() + " volumes", name);
      }
      return new ClientRights(volumes.getFirst(), /* readOnly= */ false);
    }

    private JoinToken create(AdminConnection connection, List<GrantMessage> grants) throws Outcome {
      CreateToken.Builder create =
          CreateToken.newBuilder().setName(name).addAllGrants(grants).setUses(1).setLifeS(DAY_S);
      return connection
          .ask(Request.newBuilder().setCreateToken(create).build(), ClusterOptions.ASK_NS)
          .getCreateToken()
          .getToken();
    }
  }

  @Command(
      name = "list",
      description =
          "Lists the clients, with what each may mount, and when its certificate expires.",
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
                .map(row -> ClientView.of(row, Instant.now()))
                .toList();
        Table table =
            new Table("CLIENT", "STATE", "VOLUME", "ACCESS", "MOUNTS", "SINCE", "EXPIRES");
        for (ClientView client : clients) {
          boolean invited = client.state().equals("invited");
          table.row(
              client.name(),
              client.state(),
              client.provisioner()
                  ? "its own"
                  : client.volume().isEmpty() ? "all" : client.volume(),
              client.mirror()
                  ? "mirror"
                  : accessOf(new ClientRights(client.volumes()), "read", "read and write"),
              client.sessions(),
              invited && client.provisioner()
                  ? ""
                  : (invited ? "until " : "") + Words.time(client.sinceMs()),
              client.expiry());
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
        List<IdentityRow> named =
            identities(connection).stream().filter(row -> row.getName().equals(name)).toList();
        boolean isMachine = named.stream().anyMatch(row -> !isClient(row));
        boolean isMirror =
            named.stream()
                .flatMap(row -> row.getGrantsList().stream())
                .anyMatch(GrantMessage::getMirror);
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
        String had = ", which had " + ended + (ended == 1 ? " mount" : " mounts");
        out.println("revoked " + name + (isMirror ? ", which was a mirror" : had));
        out.flush();
        PrintWriter err = spec.commandLine().getErr();
        err.println(
            isMirror
                ? "its snapshots stay, so that it can go on under another name; otherwise delete them (lockstep snapshot list VOLUME shows them)"
                : (ended > 0 ? "unsent work of those mounts is lost; " : "")
                    + "the name stays refused, but the machine can join under another one"
                    + (isMachine ? ", with its disks" : ""));
        err.flush();
      }
      return 0;
    }

    /** The cluster would lose a replica or a vote with a machine that has not been removed. */
    private void refuseIfNeeded(AdminConnection connection) throws Outcome, UserError {
      List<String> steps = new ArrayList<>();
      connection.status(ClusterOptions.ASK_NS).getDaemonsList().stream()
          .filter(daemon -> daemon.getMachine().equals(name))
          .forEach(daemon ->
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
