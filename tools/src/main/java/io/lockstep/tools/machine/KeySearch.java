package io.lockstep.tools.machine;

import io.lockstep.core.Outcome;
import io.lockstep.metadata.backup.Restore;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.config.SigningKeyFile;
import io.lockstep.wire.identity.Authority;
import io.lockstep.wire.identity.CertifiedKey;
import io.lockstep.wire.identity.Validity;
import io.lockstep.wire.message.AuthorityRecord;
import io.lockstep.wire.message.SigningKey;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * Finds the key with which a restored master signs certificates. It is the first of these:
 *
 * <ol>
 *   <li>the file that the operator has named;
 *   <li>the copy in this machine's directory;
 *   <li>the key in the backup, which an automatic backup lacks;
 *   <li>a new one. That ends all certificates, so it needs the operator's word if the backup knows
 *       of another server, which may have a copy.
 * </ol>
 *
 * <p>Immutable.
 *
 * @param cluster that of the backup
 * @param machine the directory around that of the master
 * @param self the name of this server; empty = none that could take a new certificate
 */
public record KeySearch(Wishes wishes, long cluster, ClusterDirectory machine, String self)
    implements Restore.Signer {
  /** What the operator does after a new authority was made. */
  public static final List<String> JOIN_AGAIN =
      List.of(
          "warning: no signing key was left, so the cluster has a new authority, and refuses all former certificates",
          "for each other server, run lockstep cluster token here, and there the line that it prints; if that server was reinstalled, add its old --disk options",
          "for each client, run lockstep client add NAME here, and there the line that it prints; for a mirror or a Kubernetes driver, add the former options; lockstep client list has the names");

  /**
   * The options of the command. Immutable.
   *
   * @param noneIsLeft whether no other server has the key, as the operator says
   */
  public record Wishes(Optional<Path> keyFile, boolean noneIsLeft) {}

  @Override
  public Restore.Signing choose(AuthorityRecord ofBackup, List<String> servers) throws IOException {
    String lack;
    try {
      Path file = wishes.keyFile().orElse(SigningKeyFile.beside(machine.secretFile()).path());
      if (wishes.keyFile().isPresent() || Files.exists(file)) {
        return new Restore.Signing(read(file, ofBackup), /* isNew= */ false);
      }
      lack = "this machine has no copy of it";
    } catch (UserError | Outcome e) {
      if (wishes.keyFile().isPresent()) {
        throw new IOException("nothing was restored, because " + e.getMessage(), e);
      }
      lack = e.getMessage();
    }
    if (!ofBackup.getKey().isEmpty()) {
      return new Restore.Signing(ofBackup, /* isNew= */ false);
    }
    List<String> others = servers.stream().filter(name -> !name.equals(self)).toList();
    if (self.isEmpty() || !(others.isEmpty() || wishes.noneIsLeft())) {
      throw new IOException(refusal(lack, others));
    }
    return new Restore.Signing(Authority.create(Instant.now()).record(), /* isNew= */ true);
  }

  /** A later authority fits, too: an earlier restore has made it, and the machines trust it now. */
  private AuthorityRecord read(Path file, AuthorityRecord ofBackup) throws UserError, Outcome {
    SigningKey key = new SigningKeyFile(file).read();
    if (key.getCluster() != cluster) {
      throw UserError.failed(
          "%s is the key of cluster %016x, and the backup is of cluster %016x",
          file, key.getCluster(), cluster);
    }
    X509Certificate found = Authority.of(key.getAuthority()).certificate();
    X509Certificate wanted = CertifiedKey.certificate(ofBackup.getCertificate().toByteArray());
    if (!found.equals(wanted) && !Validity.of(found).from().isAfter(Validity.of(wanted).from())) {
      throw UserError.failed("%s is the key of an authority that the cluster has replaced", file);
    }
    return key.getAuthority();
  }

  private String refusal(String lack, List<String> others) {
    return ("nothing was restored, because this backup lacks the key that signs certificates, and %s;"
            + " each server has that key in its machine's directory%s; if one is left, run lockstep doctor"
            + " there, or copy its file %s here and add --signing-key FILE; only if none is left, %s,"
            + " after which all other machines must join again")
        .formatted(
            lack,
            others.isEmpty() ? "" : ", and the backup lists " + String.join(", ", others),
            SigningKeyFile.NAME,
            self.isEmpty()
                ? "give this backup to cluster init --restore with --new-authority"
                : "add --new-authority");
  }
}
