package io.lockstep.tools.process;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ChildJvm;
import io.lockstep.tools.records.PortFile;
import io.lockstep.tools.records.ProcessIdentity;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A real process meets a failure that its next start can mend. */
class FatalRestartTest {
  @Test
  @Timeout(600)
  @Tag("long")
  void processKeepsItsIdentityAndArgumentsButNoPort(@TempDir Path directory) throws Exception {
    List<String> command = ChildJvm.command(getClass());
    command.addAll(List.of(directory.resolve("pört 'a'").toString(), ""));
    Process child = new ProcessBuilder(command).redirectErrorStream(true).start();
    String runs = "runs as " + ProcessIdentity.of(child.pid()).orElseThrow() + " with 2";

    assertThat(new String(child.getInputStream().readAllBytes(), UTF_8).lines())
        .containsSubsequence(
            runs, "lockstep: starting again: it: fails", runs, "lockstep: stopping: it: fails");
    assertThat(child.waitFor()).isEqualTo(70);
  }

  public static void main(String[] words) throws IOException {
    PortFile file = new PortFile(Path.of(words[0]));
    int port = file.kept();
    try (ServerSocket socket = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
      file.keep(socket.getLocalPort());
      System.out.println("runs as " + ProcessIdentity.current() + " with " + words.length);
      Fatal.INSTANCE.restartIf(failure -> port == 0);
      Fatal.INSTANCE.onFailure("it", new IOException("fails"));
    }
  }
}
