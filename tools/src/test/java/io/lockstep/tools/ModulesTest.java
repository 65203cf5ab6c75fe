package io.lockstep.tools;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.lang.ArchRule;
import io.lockstep.fs.calls.Contents;
import io.lockstep.tools.fixture.lower.LooksUp;
import io.lockstep.wire.message.Attributes;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import jnr.ffi.LibraryLoader;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Tests the rules for all modules: arrows between them point down only, and classes of one package
 * do not use each other in a circle. It is in the uppermost module, which alone has all others on
 * its class path. A rule that sees no class fails. {@link ArchitectureTest} has the rules for
 * single packages.
 */
class ModulesTest {
  private static final String ROOT = "io.lockstep.";

  private static final Set<String> PRODUCT =
      Set.of(
          "mirror", "fs", "metadata", "lockd", "replication", "storage", "wire", "linux", "core");

  /** What each module may use besides itself, the JDK and third-party libraries. */
  private static final Map<String, Set<String>> ARROWS =
      Map.ofEntries(
          Map.entry("core", Set.of()),
          Map.entry("linux", Set.of()),
          Map.entry("wire", Set.of("core")),
          Map.entry("metadata", Set.of("lockd", "wire", "core")),
          Map.entry("lockd", Set.of("wire", "core")),
          Map.entry("replication", Set.of("wire", "core")),
          Map.entry("storage", Set.of("wire", "linux", "core")),
          Map.entry("fs", Set.of("replication", "wire", "linux", "core")),
          Map.entry("mirror", Set.of("fs", "replication", "wire", "core")),
          Map.entry("simulation", PRODUCT),
          Map.entry("tools", PRODUCT));

  /**
   * Classes of one package that use each other in a circle, or stand between two circles. Each has
   * its reason. The list only gets shorter.
   */
  private static final Set<String> CIRCLES =
      Set.of(
          // An agent, and the operations that it runs on its own state.
          "storage.server.disk.DiskAgent",
          "storage.server.disk.DiskOperation",
          // Objects, and the table that bounds how many are in memory and have an open file.
          "storage.store.ObjectTable",
          "storage.store.StoredObject",
          // An interface, and what its own factory makes.
          "wire.HeapPayload",
          "wire.Payload");

  /**
   * Packages that are circular as a whole: models of a filesystem of the JDK and of a world with a
   * network, whose parts know each other.
   */
  private static final List<String> CIRCULAR = List.of("simulation.disk", "simulation.world");

  /** Packages that share one subject. Each may use only those before it in its list. */
  static final List<List<String>> ORDERS =
      List.of(
          parts("metadata.server", "context", "sessions", "sets", "snapshots", "names", "space"),
          List.of("metadata.sets", "metadata.catalogue"),
          List.of(
              "storage.files",
              "storage.rows",
              "storage.directory",
              "storage.store",
              "storage.backups"),
          parts("storage.server", "disk", "relay", "objects", "replicas", "repair"),
          List.of("tools.mounts", "tools.process", "tools.local", "tools.quickstart"),
          parts("tools.cli", "output", "options", "views", "doctor"),
          parts("simulation", "run", "work", "invariants", "faults", "drills", "large"),
          List.of(
              "fs.names",
              "fs.calls",
              "fs.handles",
              "fs.snapshots",
              "fs.vfs",
              "fs.kernel",
              "fs.fuse",
              "fs.client"));

  /** Generated code is most of all code, and no rule is about it. */
  private static final ImportOption NO_MESSAGES = location -> !location.contains("/wire/message/");

  private static final ImportOption NO_JAR_OF_TESTS = location -> !location.contains("-tests.jar");

  static final JavaClasses PRODUCTION =
      new ClassFileImporter()
          .withImportOptions(
              List.of(ImportOption.Predefined.DO_NOT_INCLUDE_TESTS, NO_JAR_OF_TESTS, NO_MESSAGES))
          .importPackages("io.lockstep");

  static Stream<String> modules() {
    return new TreeSet<>(ARROWS.keySet()).stream();
  }

  @ParameterizedTest
  @MethodSource("modules")
  void arrowsPointDownOnly(String module) {
    arrows(ROOT, module, ARROWS.get(module)).check(PRODUCTION);
  }

  @Test
  void onlyOneClassBindsTheCLibrary() {
    assertThat(PRODUCTION.stream())
        .filteredOn(user ->
            user.getDirectDependenciesFromSelf().stream()
                .anyMatch(use -> use.getTargetClass().isEquivalentTo(LibraryLoader.class)))
        .map(JavaClass::getName)
        .containsExactly(ROOT + "linux.LibC");
  }

  @Test
  void onlyOneClassAddsWhatTheMountHoldsToAttributes() {
    assertThat(
            PRODUCTION
                .get(Contents.class)
                .getMethod("overlay", Attributes.class)
                .getAccessesToSelf())
        .isNotEmpty()
        .allMatch(
            use -> use.getOriginOwner().getName().startsWith(ROOT + "fs.vfs.InodeAttributes"));
  }

  private static List<String> parts(String whole, String... parts) {
    return Stream.concat(Stream.of(parts).map(part -> whole + "." + part), Stream.of(whole))
        .toList();
  }

  @ParameterizedTest
  @FieldSource("ORDERS")
  void partsUseOnlyThoseBeforeThem(List<String> order) {
    for (int i = 1; i < order.size(); i++) {
      usesNoneOf(order.get(i - 1), order.subList(i, order.size())).check(PRODUCTION);
    }
    int last = order.size() - 1;
    assertThat(violations(usesNoneOf(order.get(last), order.subList(0, last)), PRODUCTION))
        .as("the same rule, against the order")
        .isNotEmpty();
  }

  private static ArchRule usesNoneOf(String user, List<String> later) {
    return noClasses()
        .that()
        .resideInAPackage(ROOT + user)
        .should()
        .dependOnClassesThat(
            DescribedPredicate.describe(
                "belong to " + later,
                used -> later.contains(used.getPackageName().replace(ROOT, ""))));
  }

  @Test
  void productHasNoReproduction() {
    noClasses().should().resideInAPackage("..repro..").check(PRODUCTION);
  }

  @Test
  void everyClassBelongsToAKnownModule() {
    classes()
        .should()
        .resideInAnyPackage(modules().map(module -> ROOT + module + "..").toArray(String[]::new))
        .check(PRODUCTION);
  }

  /** A reader who searches for a name finds one class. */
  @Test
  void noTwoClassesShareAName() {
    assertThat(PRODUCTION.stream())
        .filteredOn(JavaClass::isTopLevelClass)
        .map(JavaClass::getSimpleName)
        .filteredOn(name -> !name.equals("package-info"))
        .doesNotHaveDuplicates();
  }

  @Test
  void packagesHaveNoCirclesButTheNamedOnes() {
    Map<String, Map<String, Set<String>>> packages = new TreeMap<>();
    for (JavaClass user : PRODUCTION) {
      Set<String> used =
          packages
              .computeIfAbsent(user.getPackageName(), name -> new TreeMap<>())
              .computeIfAbsent(outermost(user), name -> new TreeSet<>());
      user.getDirectDependenciesFromSelf().stream()
          .map(dependency -> dependency.getTargetClass().getBaseComponentType())
          .filter(other -> other.getPackageName().equals(user.getPackageName()))
          .map(ModulesTest::outermost)
          .filter(other -> !other.equals(outermost(user)))
          .forEach(used::add);
    }
    CIRCULAR.forEach(name -> assertThat(packages.remove(ROOT + name)).as(name).isNotNull());
    packages.values().forEach(ModulesTest::keepCircles);
    assertThat(packages.values().stream().flatMap(circle -> circle.keySet().stream()))
        .map(name -> name.substring(ROOT.length()))
        .containsExactlyInAnyOrderElementsOf(CIRCLES);
  }

  @Test
  void packagesDoNotUseEachOtherInACircle() {
    Map<String, Set<String>> uses = new TreeMap<>();
    for (JavaClass user : PRODUCTION) {
      Set<String> used = uses.computeIfAbsent(user.getPackageName(), name -> new TreeSet<>());
      user.getDirectDependenciesFromSelf().stream()
          .map(dependency -> dependency.getTargetClass().getBaseComponentType())
          .map(JavaClass::getPackageName)
          .filter(other -> !other.equals(user.getPackageName()))
          .forEach(used::add);
    }
    keepCircles(uses);
    assertThat(uses).isEmpty();
  }

  /** Removes, one after another, those that use none of the others or are used by none. */
  private static void keepCircles(Map<String, Set<String>> uses) {
    int before;
    do {
      before = uses.size();
      uses.values().forEach(used -> used.retainAll(uses.keySet()));
      uses.values().removeIf(Set::isEmpty);
      uses.keySet().removeIf(name -> uses.values().stream().noneMatch(used -> used.contains(name)));
    } while (uses.size() < before);
  }

  private static String outermost(JavaClass used) {
    int nested = used.getName().indexOf('$');
    return nested < 0 ? used.getName() : used.getName().substring(0, nested);
  }

  // What follows shows that the rules are awake.

  @Test
  void arrowThatPointsUpIsCaught() {
    JavaClasses fixture = new ClassFileImporter().importPackagesOf(LooksUp.class);
    String root = "io.lockstep.tools.fixture.";
    assertThat(violations(arrows(root, "lower", Set.of()), fixture))
        .contains("io.lockstep.tools.fixture.upper.Upper");
    assertThat(violations(arrows(root, "lower", Set.of("upper")), fixture)).isEmpty();
  }

  /** Production of tools does use fs, so a rule without that arrow must say so. */
  @ParameterizedTest
  @MethodSource("modules")
  void moduleThatMayUseNothingIsCaught(String module) {
    String found = violations(arrows(ROOT, module, Set.of()), PRODUCTION);
    assertThat(found.isEmpty()).as(module).isEqualTo(ARROWS.get(module).isEmpty());
  }

  private static String violations(ArchRule rule, JavaClasses checked) {
    return String.join("\n", rule.evaluate(checked).getFailureReport().getDetails());
  }

  private static ArchRule arrows(String root, String module, Set<String> below) {
    return classes()
        .that()
        .resideInAPackage(root + module + "..")
        .should()
        .onlyDependOnClassesThat(
            DescribedPredicate.describe(
                "belong to " + module + ", or below it to " + below,
                used -> isOutside(root, used) || isOfAny(root, module, below, used)));
  }

  private static boolean isOutside(String root, JavaClass used) {
    return !(used.getBaseComponentType().getPackageName() + ".").startsWith(root);
  }

  private static boolean isOfAny(String root, String module, Set<String> below, JavaClass used) {
    String owner = (used.getBaseComponentType().getPackageName() + ".").substring(root.length());
    String usedModule = owner.substring(0, Math.max(0, owner.indexOf('.')));
    return usedModule.equals(module) || below.contains(usedModule);
  }
}
