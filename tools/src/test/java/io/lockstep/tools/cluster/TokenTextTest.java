package io.lockstep.tools.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.lockstep.wire.message.JoinToken;
import org.junit.jupiter.api.Test;

class TokenTextTest {
  private static final JoinToken TOKEN =
      JoinToken.newBuilder()
          .setVersion(1)
          .addMasters("10.0.0.1:14240")
          .setAuthority(ByteString.copyFrom(new byte[32]))
          .setId(7)
          .setSecret(ByteString.copyFrom(new byte[16]))
          .build();

  @Test
  void tokenSurvivesBeingCopied() throws Exception {
    assertThat(TokenText.parse(TokenText.of(TOKEN) + "\n")).isEqualTo(TOKEN);
    assertThat(TokenText.parse(TokenText.of(TOKEN).replaceAll(".{30}", "$0\r\n  ")))
        .isEqualTo(TOKEN);
    assertThat(TokenText.of(TOKEN)).matches("CAES[A-Za-z0-9_-]+");
  }

  @Test
  void savedTokenMayBeAllThatItsCommandHasPrinted() throws Exception {
    String token = TokenText.of(TOKEN);
    String command = TokenText.command(TOKEN);
    for (String saved :
        new String[] {
          token,
          "lockstep join " + token,
          "# for elm\r\n\r\n" + token + " # until Friday\r\n",
          '"' + token + "\"\n",
          "$ sudo " + command.replaceAll(".{30}", "$0\n"),
          "Run this on laptop within 24 hours. It works once:\n" + command + "\nchanged\n",
          "{\n  \"token\" : \"" + token + "\",\n  \"command\" : \"" + command + "\"\n}\n"
        }) {
      assertThat(TokenText.parseSaved(saved, "file")).as(saved).isEqualTo(TOKEN);
    }
  }

  @Test
  void errorNamesTheFileAndShowsNothingOfIt() {
    String cut = TokenText.of(TOKEN).substring(0, 40);
    assertThatThrownBy(() -> TokenText.parseSaved(cut, "/root/token"))
        .hasMessageStartingWith("/root/token has no join token")
        .hasMessageNotContaining(cut);
    String line = TokenText.command(TOKEN) + "\n";
    assertThatThrownBy(() -> TokenText.parseSaved(line + line, "file"))
        .hasMessageContaining("several");
  }

  @Test
  void whatIsNoTokenIsRefusedWithTheNextStep() {
    String text = TokenText.of(TOKEN);
    for (String wrong : new String[] {"", "x", "a b", text.substring(0, text.length() - 30)}) {
      assertThatThrownBy(() -> TokenText.parse(wrong)).hasMessageContaining("copy the whole line");
    }
    String newer = TokenText.of(TOKEN.toBuilder().setVersion(2).build());
    assertThatThrownBy(() -> TokenText.parse(newer)).hasMessageContaining("newer version");
  }
}
