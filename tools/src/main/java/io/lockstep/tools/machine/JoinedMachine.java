package io.lockstep.tools.machine;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.Clients;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.config.Differences;
import io.lockstep.tools.config.SecretFile;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.local.LocalProcesses;
import io.lockstep.wire.message.JoinToken;
import io.lockstep.wire.netty.Credentials;
import java.io.IOException;
import java.nio.file.Files;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;

/**
 * A machine that has its certificate, and on which a script repeats {@code cluster init} or {@code
 * join}. Compares the machine with what the script asks, and does what is left to do. Confined to
 * its caller.
 */
public record JoinedMachine(LocalCluster cluster, Consumer<String> progress) {
  private ClusterDirectory directory() {
    return cluster.directory();
  }

  /** Compares the cluster, the kind of machine, and the name of a client. */
  public void compareToken(JoinToken token, Differences differences) throws UserError {
    Credentials own = SecretFile.read(directory().secretFile());
    if (!Arrays.equals(own.proofKey(), token.getAuthority().toByteArray())) {
      differences.compare("its cluster", "another one", "that of the token");
    }
    compareKind(token.getName(), differences);
  }

  /**
   * @param client the name that it should have as a client; empty = it should be a server
   */
  public void compareKind(String client, Differences differences) throws UserError {
    String own =
        directory().isClient() ? SecretFile.read(directory().secretFile()).holder().name() : "";
    differences.compare("it", kind(own), kind(client));
  }

  private static String kind(String client) {
    return client.isEmpty() ? "a server" : "the client " + client;
  }

  /** Whether this is a client whose certificate the cluster no longer takes. */
  public boolean isRefusedClient() throws IOException, UserError, Outcome {
    if (!directory().isClient()) {
      return false;
    }
    try {
      askAsClient();
      return false;
    } catch (Outcome e) {
      if (e.code() != ErrorCode.UNAUTHENTICATED) {
        throw e;
      }
      return true;
    }
  }

  private void askAsClient() throws IOException, UserError, Outcome {
    List<String> masters = List.of(directory().masterAddress().split(","));
    try (AdminConnection connection =
        AdminConnection.open(new ClusterAddress(masters, directory().secretFile()))) {
      Clients.self(connection);
    }
  }

  /**
   * Finishes an interrupted run, and starts the daemons that do not run. Fails unless they all
   * answer then, or the cluster takes the certificate of a client.
   *
   * @param masters how many masters the cluster should have, if the join has not finished
   * @return whether there was anything to do
   */
  public boolean complete(int masters) throws IOException, UserError, Outcome {
    boolean unfinished = Files.exists(directory().joiningFile());
    if (directory().isClient()) {
      askAsClient();
      directory().becomeLatest();
      Files.deleteIfExists(directory().joiningFile());
      return unfinished;
    }
    if (unfinished && Files.notExists(directory().wantedMastersFile())) {
      new KnownMasters(directory()).want(masters);
    }
    Set<Long> before = readyProcesses();
    new Machine(cluster, progress).start();
    refuseIfIll();
    return unfinished || !before.equals(readyProcesses());
  }

  private Set<Long> readyProcesses() throws IOException {
    Set<Long> pids = new TreeSet<>();
    for (String role : directory().roles()) {
      cluster.ready(role).ifPresent(ready -> pids.add(ready.process().pid()));
    }
    return pids;
  }

  private void refuseIfIll() throws IOException, UserError {
    for (LocalProcesses.Row row : new LocalProcesses(cluster, _ -> {}).statusAfterStart()) {
      if (!row.isWell()) {
        throw UserError.failed(
            "this machine is set up, but its %s is %s; next: lockstep doctor",
            row.role(), row.state());
      }
    }
  }
}
