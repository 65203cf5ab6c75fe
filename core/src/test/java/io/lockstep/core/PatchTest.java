package io.lockstep.core;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.patch.Patch;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PatchTest {
  private static final String IS_PLAIN = "PLAIN . matcher(text)\n.matches()";
  private static final Patch NEVER_QUOTES =
      Patch.of("io.lockstep.core.Shell", IS_PLAIN, "new Object() {} != null");

  private static void quotes() {
    assertThat(Shell.quote("a b")).isEqualTo("'a b'");
  }

  @Test
  void onlyTheScenarioSeesThePatch() {
    assertThat(NEVER_QUOTES.assertCaughtBy(PatchTest::quotes)).contains("'a b'");
    String word = "c d";
    assertThat(NEVER_QUOTES.call(() -> Shell.quote(word))).isEqualTo(word);
    quotes();
  }

  @Test
  void survivorFailsTheTest() {
    assertThatThrownBy(() -> NEVER_QUOTES.assertCaughtBy(() -> Shell.quote("a")))
        .hasMessageContaining("survives");
  }

  @Test
  void brokenPatchIsNoCatch() {
    isRefused("no such piece", "", "0 times");
    isRefused("public static String", "", "2 times");
    isRefused(IS_PLAIN, "7", "does not compile");
    isRefused("quote(Object word)", "quote(String word)", "removes or changes");
    isRefused("HexFormat.of()", "((HexFormat) null)", "broke off");
  }

  private static void isRefused(String piece, String replacement, String reason) {
    assertThatIllegalStateException()
        .isThrownBy(
            () -> Patch.of(Shell.class, piece, replacement).assertCaughtBy(PatchTest::quotes))
        .withMessageContaining(reason);
  }

  @Test
  void wrappedLinkageErrorIsNoCatch() {
    assertThatIllegalStateException()
        .isThrownBy(() ->
            NEVER_QUOTES.assertCaughtBy(() -> {
              throw new AssertionError(Shell.quote("died"), new NoSuchMethodError());
            }))
        .withMessageContaining("a linkage error");
    assertThatIllegalStateException()
        .isThrownBy(() -> NEVER_QUOTES.call(() -> Shell.quote(new NoSuchFieldError())))
        .withMessageContaining("a linkage error");
  }

  @Test
  void failureWithoutThePatchedClassIsNoCatch() {
    assertThatIllegalStateException()
        .isThrownBy(() ->
            Patch.of(Shell.class, IS_PLAIN, "true").assertCaughtBy(() -> assertThat(1).isZero()))
        .withMessageContaining("never loaded");
  }

  @Test
  void processRunsThePatch(@TempDir Path directory) throws Exception {
    Process process =
        new ProcessBuilder(
                System.getProperty("java.home") + "/bin/java",
                NEVER_QUOTES.jvmOption(directory),
                "-cp",
                System.getProperty("java.class.path"),
                PatchTest.class.getName())
            .redirectErrorStream(true)
            .start();
    String output = new String(process.getInputStream().readAllBytes(), UTF_8);
    NEVER_QUOTES.checkOutput(output);
    assertThat(output).endsWith("a b");
    assertThatIllegalStateException().isThrownBy(() -> NEVER_QUOTES.checkOutput("a b"));
  }

  public static void main(String[] words) {
    System.out.print(Shell.quote("a b"));
  }
}
