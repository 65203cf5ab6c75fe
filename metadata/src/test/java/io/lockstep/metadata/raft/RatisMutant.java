package io.lockstep.metadata.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ChildJvm;
import io.lockstep.core.patch.Patch;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;

/**
 * Runs a test of real masters with a patch. Ratis finds its transport by name in one class loader,
 * so each such mutant needs a process.
 */
final class RatisMutant {
  private static final String CAUGHT = "the mutant is caught: ";

  private RatisMutant() {}

  /** Fails unless an assertion of that method fails with the patch. Returns its message. */
  static String assertCaught(
      Patch patch, Class<?> test, String method, Path directory, String... options)
      throws IOException {
    List<String> command = ChildJvm.command(RatisMutant.class, patch.jvmOption(directory));
    command.addAll(1, List.of(options));
    command.addAll(List.of(test.getName(), method));
    Process mutant = new ProcessBuilder(command).redirectErrorStream(true).start();
    String output = new String(mutant.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    patch.checkOutput(output);
    assertThat(output).contains(CAUGHT);
    return output.substring(output.indexOf(CAUGHT) + CAUGHT.length());
  }

  public static void main(String[] test) throws ReflectiveOperationException {
    Class<?> type = Class.forName(test[0]);
    try {
      type.getDeclaredMethod(test[1]).invoke(type.getDeclaredConstructor().newInstance());
    } catch (InvocationTargetException e) {
      Throwable failure = e.getCause();
      System.out.println(
          failure instanceof AssertionError ? CAUGHT + failure.getMessage() : failure);
    }
    System.exit(0);
  }
}
