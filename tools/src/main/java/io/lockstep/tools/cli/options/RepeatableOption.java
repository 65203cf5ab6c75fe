package io.lockstep.tools.cli.options;

import io.lockstep.tools.UserError;
import io.lockstep.tools.config.HomePath;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Stack;
import picocli.CommandLine.IParameterPreprocessor;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;

/**
 * Lets an option be repeated with the same value. A script may add {@code --dir} to an advised
 * command that has it already. Two different values remain an error. Immutable.
 */
public final class RepeatableOption implements IParameterPreprocessor {
  @Override
  public boolean preprocess(
      Stack<String> words, CommandSpec command, ArgSpec option, Map<String, Object> details) {
    boolean repeated =
        !words.isEmpty()
            && !option.originalStringValues().isEmpty()
            && isSame(option.getValue(), words.peek());
    if (repeated) {
      words.pop();
    }
    return repeated;
  }

  private static boolean isSame(Object value, String word) {
    try {
      return value instanceof Path path
          ? Files.isSameFile(path, HomePath.expand(word))
          : word.equals(value);
    } catch (IOException | UserError _) {
      return false;
    }
  }
}
