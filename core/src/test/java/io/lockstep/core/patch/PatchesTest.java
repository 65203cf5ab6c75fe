package io.lockstep.core.patch;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that the patches of all modules still apply, without running their scenarios. */
class PatchesTest {
  private static final String PLAIN = "PLAIN.matcher(text).matches()";

  @Test
  void everyPatchApplies() throws IOException {
    Map<Path, String> tests = TestSources.readAll();
    // These make patches of any text, or broken ones on purpose.
    tests.keySet().removeIf(it -> it.toString().matches(".*/core/(patch/\\w+|PatchTest)\\.java"));
    PatchFinder finder = new PatchFinder(tests);
    System.out.println(finder.applied() + " replacements apply");
    assertThat(String.join("\n", finder.problems())).isEmpty();
    assertThat(finder.applied()).isGreaterThan(500);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "void a() { Patch.of(Shell.class, `PIECE`, ``); }",
        "void a() { Patch.of(Shell.class, `HexFormat.of()`, ``).and(`PIECE`, ``); }",
        "static final String P = `PIECE`; Patch p = Patch.of(`io.lockstep.` + `core.Shell`, P, ``);",
        "void a() { for (var p : List.of(`HexFormat.of()`, `PIECE`)) Patch.of(Shell.class, p, ``); }",
        "void a(String p) { Patch.of(Shell.class, p, ``); } { a(`HexFormat.of()`); a(`PIECE`); }",
        "@ValueSource(strings = {`PIECE`}) void a(String p) { Patch.of(Shell.class, p, ``); }",
        "@CsvSource({`a, HexFormat.of()`, `'b,', PIECE`})"
            + " void a(String r, String p) { Patch.of(Shell.class, p, r); }",
        "enum E { A(`HexFormat.of()`), B(`PIECE`); String p; E(String p) { this.p = p; } }"
            + " void a(E e) { Patch.of(Shell.class, e.p, ``); }",
        "record R(String p) { void a() { Patch.of(Shell.class, p, ``); } } R r = new R(`PIECE`);"
      })
  void stalePatchIsFound(String members) {
    assertThat(problemsOf(members.replace("PIECE", PLAIN))).isEmpty();
    assertThat(problemsOf(members.replace("PIECE", "isGone()")))
        .containsExactly(
            "SomeTest.java: the patch to io.lockstep.core.Shell does not apply:"
                + " the source has this 0 times, not once: isGone()");
  }

  @Test
  void patchOfAMovedClassIsFound() {
    assertThat(problemsOf("Patch p = Patch.of(`io.lockstep.Shell`, `" + PLAIN + "`, ``);"))
        .containsExactly("SomeTest.java: no module has src/main/java/io/lockstep/Shell.java");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "void a() { Patch.of(Shell.class, piece(), ``); }",
        "void a(String p) { Patch.of(Shell.class, p, ``); }",
        "@MethodSource void a(String p) { Patch.of(Shell.class, p, ``); }",
        "void a() { pieces.forEach(p -> Patch.of(Shell.class, p, ``)); }",
        "void a() { String p = `PIECE`; p = `other`; Patch.of(Shell.class, p, ``); }",
        "void a(String p) { Patch.of(Shell.class, p, ``); } { a(`PIECE`); all.forEach(this::a); }",
        "Maker maker = Patch::of;"
      })
  void patchThatCannotBeReadIsAProblem(String members) {
    assertThat(problemsOf(members.replace("PIECE", PLAIN))).hasSize(1);
  }

  private static List<String> problemsOf(String members) {
    String text = "package io.lockstep.core; class SomeTest { " + members.replace('`', '"') + " }";
    return new PatchFinder(Map.of(Path.of("SomeTest.java"), text)).problems();
  }
}
