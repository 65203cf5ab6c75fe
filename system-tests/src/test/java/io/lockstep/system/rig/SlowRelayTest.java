package io.lockstep.system.rig;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Arrays;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(Await.TEST_SECONDS)
class SlowRelayTest {
  private static final long DELAY_NS = TimeUnit.MILLISECONDS.toNanos(50);

  @Test
  void bytesArriveLateInOrderAndInBothDirections() throws Exception {
    InetAddress here = InetAddress.getLoopbackAddress();
    byte[] sent = new byte[3 << 20];
    new Random(1).nextBytes(sent);
    try (ServerSocket server = new ServerSocket(0, 1, here);
        ServerSocket relay =
            SlowRelay.listen(0, new InetSocketAddress(here, server.getLocalPort()), DELAY_NS);
        Socket client = new Socket(here, relay.getLocalPort());
        Socket accepted = server.accept()) {
      CompletableFuture<Void> echo =
          CompletableFuture.runAsync(
              () -> {
                try (InputStream in = accepted.getInputStream()) {
                  in.transferTo(accepted.getOutputStream());
                } catch (IOException e) {
                  throw new AssertionError(e);
                }
              },
              task -> new Thread(task).start());
      long startNs = System.nanoTime();
      client.getOutputStream().write(1);
      assertThat(client.getInputStream().read()).isEqualTo(1);
      assertThat(System.nanoTime() - startNs).isGreaterThanOrEqualTo(2 * DELAY_NS);
      CompletableFuture<byte[]> received =
          CompletableFuture.supplyAsync(() -> {
            try {
              return client.getInputStream().readNBytes(sent.length);
            } catch (IOException e) {
              throw new AssertionError(e);
            }
          });
      client.getOutputStream().write(sent);
      assertThat(Arrays.equals(received.get(), sent)).isTrue();
      client.shutdownOutput();
      echo.get();
    }
  }
}
