package io.lockstep.csi.cluster;

import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.TokenText;
import io.lockstep.wire.identity.TokenSecrets;
import io.lockstep.wire.message.JoinToken;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the token for the nodes in a file. That is the one which only gets certificates for mounts.
 *
 * <p>Confined to the controller's upkeep thread.
 */
public final class NodeTokenFile {
  private static final Logger LOG = LoggerFactory.getLogger(NodeTokenFile.class);

  private final TokenLogin login;
  private final Path file;
  private @Nullable JoinToken written;

  public NodeTokenFile(TokenLogin login, Path file) {
    this.login = login;
    this.file = file;
  }

  public void refresh() throws UserError, IOException {
    JoinToken full = login.token();
    if (full.getMountsOnly()) {
      throw UserError.failed(
          "the controller has the token of a node: give it the one from lockstep client add NAME --provisioner");
    }
    JoinToken wanted = TokenSecrets.forNodes(full);
    if (wanted.equals(written) && Files.exists(file)) {
      return;
    }
    // Only its owner can read a temporary file.
    Path next = Files.createTempFile(file.toAbsolutePath().getParent(), "token", null);
    try {
      Files.move(
          Files.writeString(next, TokenText.of(wanted)), file, StandardCopyOption.ATOMIC_MOVE);
    } finally {
      Files.deleteIfExists(next);
    }
    written = wanted;
    LOG.info("the nodes get a token that can only mount");
  }
}
