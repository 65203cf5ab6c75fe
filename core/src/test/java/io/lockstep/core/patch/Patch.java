package io.lockstep.core.patch;

import java.io.IOException;
import java.io.PrintWriter;
import java.io.Serializable;
import java.io.StringWriter;
import java.lang.ref.WeakReference;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.function.BooleanSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * A mutant: one class of the product, compiled from a changed source (see
 * simulation/src/test/mutants.md).
 *
 * <p>A scenario is a lambda that is copied into a class loader with the patched class, unless a
 * {@link Redefinition} is possible. So what it captures and returns must be serializable, and it
 * must not share static fields with its test. If the patch itself is at fault, the methods throw
 * {@link IllegalStateException}, which never counts as a catch. Confined to its test.
 */
public final class Patch {
  /** Agents and the simulator catch errors, and often pass on only their text. */
  private static final Pattern LINKAGE_ERROR =
      Pattern.compile(
          "\\b(Linkage|NoClassDefFound|NoSuchMethod|NoSuchField|AbstractMethod|IllegalAccess|Verify"
              + "|IncompatibleClassChange|ExceptionInInitializer|UnsatisfiedLink|BootstrapMethod"
              + "|ClassFormat|ClassCircularity|Instantiation|UnsupportedClassVersion)Error\\b");

  /** Steps that throw an {@link AssertionError} if the product behaves wrongly. */
  public interface Scenario extends Serializable {
    void run() throws Exception;
  }

  /**
   * Steps whose result the test judges. It should include the text of any error that they catch.
   */
  public interface Question<T> extends Serializable {
    T ask() throws Exception;
  }

  private final String className;
  private final String source;
  private Map<String, byte[]> classes;

  /** Weak, because the compiled code of all patches would not fit into the JVM's cache. */
  private WeakReference<PatchLoader> lastLoader = new WeakReference<>(null);

  private Patch(String className, String source) {
    this.className = className;
    this.source = source;
  }

  /**
   * Replaces a piece of the source of a top-level class.
   *
   * @param className the full name, such as {@code io.lockstep.core.Token}
   * @param piece must occur exactly once, if white space is ignored
   */
  public static Patch of(String className, String piece, String replacement) {
    return new Patch(className, Sources.read(className)).and(piece, replacement);
  }

  public static Patch of(Class<?> type, String piece, String replacement) {
    return of(type.getName(), piece, replacement);
  }

  /** Returns a patch that also replaces this piece of the same class. */
  public Patch and(String piece, String replacement) {
    String anySpacing =
        piece
            .codePoints()
            .filter(letter -> !Character.isWhitespace(letter))
            .mapToObj(letter -> Pattern.quote(Character.toString(letter)))
            .collect(Collectors.joining("\\s*"));
    Matcher matcher = Pattern.compile(anySpacing).matcher(source);
    long count = matcher.results().count();
    if (count != 1) {
      throw new IllegalStateException(
          this + " does not apply: the source has this " + count + " times, not once: " + piece);
    }
    return new Patch(className, matcher.replaceFirst(Matcher.quoteReplacement(replacement)));
  }

  /** Fails unless an assertion of the scenario fails with this patch. Returns its message. */
  public String assertCaughtBy(Scenario scenario) {
    try {
      run(scenario);
    } catch (AssertionError caught) {
      return String.valueOf(caught.getMessage());
    }
    throw new AssertionError(this + " survives");
  }

  /** Runs the scenario with this patch, and passes on its {@link AssertionError}. */
  public void run(Scenario scenario) {
    call(() -> {
      scenario.run();
      return null;
    });
  }

  /** Returns the answer with this patch. Calls may share a loader. */
  public <T> T call(Question<T> question) {
    Redefinition inPlace = Redefinition.tryApply(classes());
    if (inPlace != null) {
      try {
        return checked(question::ask, () -> true);
      } finally {
        // If this fails, the patch stays for later tests. The expected failure must not hide that.
        inPlace.close();
      }
    }
    PatchLoader loader = loader();
    return checked(() -> loader.ask(question), loader::hasPlanted);
  }

  private PatchLoader loader() {
    PatchLoader loader = lastLoader.get();
    if (loader == null) {
      loader = new PatchLoader(classes());
      lastLoader = new WeakReference<>(loader);
    }
    return loader;
  }

  private <T> T checked(Callable<T> question, BooleanSupplier planted) {
    T answer;
    try {
      answer = question.call();
    } catch (AssertionError failure) {
      StringWriter trace = new StringWriter();
      failure.printStackTrace(new PrintWriter(trace));
      checkRun(planted.getAsBoolean(), trace.toString());
      throw failure;
    } catch (Exception | LinkageError e) {
      throw new IllegalStateException("the scenario broke off with " + this, e);
    }
    checkRun(planted.getAsBoolean(), String.valueOf(answer));
    return answer;
  }

  /**
   * Writes a jar into the directory, and returns the option with which a new JVM runs this patch.
   * Afterwards, pass that JVM's standard error and log to {@link #checkOutput}.
   */
  public String jvmOption(Path directory) throws IOException {
    return "-javaagent:" + PatchAgent.writeJar(directory, classes());
  }

  /** Checks that a process has loaded the patched class, and has had no linkage error. */
  public void checkOutput(String output) {
    checkRun(output.contains(PatchAgent.PLANTED + className), output);
  }

  private void checkRun(boolean planted, String output) {
    if (LINKAGE_ERROR.matcher(output).find()) {
      throw new IllegalStateException("a linkage error with " + this + ": " + output);
    }
    if (!planted) {
      throw new IllegalStateException(this + " was never loaded: " + output);
    }
  }

  private Map<String, byte[]> classes() {
    if (classes == null) {
      Map<String, byte[]> compiled = Sources.compile(className, source);
      new PatchLoader(compiled).checkMembersStay();
      classes = compiled;
    }
    return classes;
  }

  @Override
  public String toString() {
    return "the patch to " + className;
  }
}
