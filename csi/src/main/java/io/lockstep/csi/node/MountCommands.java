package io.lockstep.csi.node;

import io.lockstep.core.IoReason;
import io.lockstep.tools.UserError;
import io.lockstep.tools.process.Successor;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Runs commands of this version of Lockstep where the mounts live. A container's end kills all its
 * processes, so in Kubernetes that is another container, the <i>holder</i>. Its script, {@code
 * tools/package/kubernetes/holder}, describes the protocol. Immutable.
 *
 * @param home for the records of mounts
 * @param holder null = run them here
 */
record MountCommands(Path home, @Nullable Path holder) {
  /** Longer than the commands' own deadlines. */
  private static final Duration COMMAND = Duration.ofSeconds(100);

  static void awaitFormer(StageFiles files) throws IOException {
    if (Files.exists(files.lock())) {
      Program.run(COMMAND, List.of("flock", files.lock().toString(), "true"));
    }
  }

  /**
   * Returns its output.
   *
   * @throws UserError if the command has failed
   * @throws IOException if its outcome is unknown
   */
  String run(StageFiles files, String... words) throws UserError, IOException {
    List<String> command =
        new ArrayList<>(
            List.of("flock", "--close", files.lock().toString(), "env", "HOME=" + home));
    command.addAll(Successor.program());
    command.addAll(List.of(words));
    return (holder == null ? Program.run(COMMAND, command) : inHolder(command)).orThrow();
  }

  private Program.Ended inHolder(List<String> command) throws IOException {
    try (SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(holder))) {
      String request = command.size() + "\0" + String.join("\0", command) + "\0";
      Channels.newOutputStream(channel).write(request.getBytes(StandardCharsets.UTF_8));
      channel.shutdownOutput();
      String[] answer = Program.readAll(Channels.newInputStream(channel), COMMAND).split("\n", 2);
      if (answer.length < 2) {
        throw new IOException("it gave no answer");
      }
      return new Program.Ended(answer[0].equals("0"), answer[1]);
    } catch (IOException e) {
      throw new IOException(
          "the holder at " + holder + " fails, see its pod: " + IoReason.of(e), e);
    }
  }
}
