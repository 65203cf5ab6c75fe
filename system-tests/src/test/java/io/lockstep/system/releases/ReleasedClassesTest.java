package io.lockstep.system.releases;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.zip.GZIPInputStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * The classes and members that each release has offered are still there. The script {@code
 * public-classes} makes the listings. This test reads the classes of all modules.
 */
class ReleasedClassesTest {
  private static final Path TREE = Path.of("..");
  private static final String RELEASED =
      "<p>Released: other programs may use what a release has offered here.";
  private static final String INTERNAL = "<p>Internal: other programs must not use this package.";

  private static final Map<String, Set<String>> LISTINGS = new TreeMap<>();
  private static PublicClasses today;

  @BeforeAll
  static void readListings() throws IOException {
    today = PublicClasses.of(TREE);
    for (Path file : PublicClasses.inModules(TREE, "src/test/releases", ".classes.gz")) {
      try (InputStream in = new GZIPInputStream(Files.newInputStream(file))) {
        LISTINGS.put(
            file.getFileName().toString().split("\\.")[0],
            new String(in.readAllBytes(), UTF_8).lines().collect(Collectors.toSet()));
      }
    }
  }

  @Test
  void releasedClassesAndMembersStay() {
    assertThat(LISTINGS)
        .containsKeys("0864a65", "2944d894", "e24f1d5c", "df83ed11", "edd789db", "66e777c4");
    Set<String> now = today.facts();
    Map<String, Set<String>> broken = new TreeMap<>();
    LISTINGS.forEach((release, facts) -> broken.put(release, PublicClasses.broken(facts, now)));
    // The second release replaced the protocol of the first, and many of its classes with it.
    broken
        .get("0864a65")
        .removeAll(PublicClasses.broken(LISTINGS.get("0864a65"), LISTINGS.get("2944d894")));
    broken.values().removeIf(Set::isEmpty);
    assertThat(broken)
        .as("keep these working and @Deprecated; give a new abstract method a default")
        .isEmpty();
  }

  @Test
  void eachPackageSaysWhetherOtherProgramsMayUseIt() throws IOException {
    Set<String> released =
        LISTINGS.values().stream()
            .flatMap(Set::stream)
            .map(PublicClasses::packageOf)
            .collect(Collectors.toSet());
    List<Path> packages =
        PublicClasses.inModules(TREE, "src/main/java", ".java").stream()
            .map(Path::getParent)
            .distinct()
            .toList();
    assertThat(packages)
        .isNotEmpty()
        .allSatisfy(directory -> {
          boolean offered = released.contains(directory.toString().split("io/lockstep/")[1]);
          assertThat(directory.resolve("package-info.java"))
              .content(UTF_8)
              .as("%s", directory)
              .contains(offered ? RELEASED : INTERNAL)
              .doesNotContain(offered ? INTERNAL : RELEASED);
        });
  }

  public abstract static class Before {
    public int removed;

    public void narrowed() {}

    protected void widened() {}

    public void retyped(int count) {}

    public void sealed() {}

    public void movedUp() {}
  }

  public static class Base {
    public void movedUp() {}
  }

  public abstract static class After extends Base {
    protected void narrowed() {}

    public void widened() {}

    public void retyped(long count) {}

    public final void sealed() {}

    public abstract void demanded();

    public void added() {}
  }

  @Test
  void onlyChangesThatBreakAProgramAreCaught() throws IOException {
    assertThat(PublicClasses.broken(facts("Before"), facts("After")))
        .containsExactlyInAnyOrder(
            "X public removed:I",
            "X public narrowed()V",
            "X public retyped(I)V",
            "X overridable retyped(I)V",
            "X overridable sealed()V",
            "X abstract demanded()V");
  }

  @Test
  void onlyListedClassesAreOffered() {
    assertThat(today.factsAbout(Set.of("core/Outcome")))
        .contains("core/Outcome class", "wire/message/Request class")
        .noneMatch(fact -> fact.contains("core/ErrorCode"));
    assertThat(today.factsAbout(Set.of("core/Outcome", "core/ErrorCode")))
        .contains("core/Outcome public code()Lcore/ErrorCode;");
  }

  @Test
  void recordOffersItsConstructorEvenWithAnInternalComponent() {
    assertThat(today.factsAbout(Set.of("tools/cli/CsiCommand$Settings")))
        .anyMatch(fact -> fact.contains("<init>(Ltools/cli/options/ClusterOptions;"));
  }

  private static Set<String> facts(String nested) throws IOException {
    String prefix =
        "target/test-classes/" + ReleasedClassesTest.class.getName().replace('.', '/') + "$";
    return new PublicClasses(
            List.of(Path.of(prefix + nested + ".class"), Path.of(prefix + "Base.class")))
        .facts().stream()
            .map(fact -> fact.replaceFirst("^\\S+" + nested, "X"))
            .collect(Collectors.toSet());
  }
}
