package io.lockstep.console;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.tools.cli.ConsoleCommand;
import io.lockstep.tools.process.Lifetime;
import io.lockstep.wire.HostPort;
import java.net.URI;
import org.junit.jupiter.api.Test;

class ConsoleProcessTest {
  private static void start(HostPort listen, URI url) throws Exception {
    new ConsoleProcess()
        .start(
            new ConsoleCommand.Settings(null, listen, url, null, null, false),
            Lifetime.ofPart(() -> {}));
  }

  @Test
  void tokenNeverCrossesANetworkInPlainText() {
    assertThatThrownBy(() -> start(new HostPort("0.0.0.0", 14_230), null))
        .hasMessageContaining("give --tls-cert");
    assertThatThrownBy(() -> start(null, URI.create("http://ops.example/")))
        .hasMessageContaining("expected https");
  }
}
