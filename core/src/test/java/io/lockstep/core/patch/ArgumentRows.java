package io.lockstep.core.patch;

import com.sun.source.tree.AnnotationTree;
import com.sun.source.tree.AssignmentTree;
import com.sun.source.tree.ExpressionTree;
import com.sun.source.tree.MethodTree;
import com.sun.source.tree.NewArrayTree;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Reads the arguments that JUnit gives to a parameterized test from its annotations. */
final class ArgumentRows {
  private ArgumentRows() {}

  /** Returns no rows for a method without a source of arguments. */
  static List<List<String>> of(MethodTree method, Function<ExpressionTree, String> text) {
    List<List<String>> rows = new ArrayList<>();
    for (AnnotationTree source : method.getModifiers().getAnnotations()) {
      String name = source.getAnnotationType().toString();
      if (name.equals("ValueSource")) {
        attribute(source, "strings").map(text).forEach(value -> rows.add(List.of(value)));
      } else if (name.equals("CsvSource")) {
        String delimiter =
            Stream.concat(attribute(source, "delimiter"), attribute(source, "delimiterString"))
                .map(text)
                .findAny()
                .orElse(",");
        Stream<String> block =
            attribute(source, "textBlock")
                .map(text)
                .flatMap(String::lines)
                .filter(line -> !line.isBlank() && !line.startsWith("#"));
        Stream.concat(attribute(source, "value").map(text), block)
            .forEach(line -> rows.add(columns(line, Pattern.quote(delimiter))));
      } else if (name.endsWith("Source")) {
        throw new IllegalStateException("cannot read the arguments of " + source);
      }
    }
    return rows;
  }

  private static List<String> columns(String line, String delimiter) {
    return Pattern.compile("\\G\\s*(?:'((?:[^']|'')*)'|(.*?))\\s*(?:" + delimiter + "|$)")
        .matcher(line)
        .results()
        .map(column ->
            column.group(1) == null ? column.group(2) : column.group(1).replace("''", "'"))
        .toList();
  }

  private static Stream<ExpressionTree> attribute(AnnotationTree annotation, String name) {
    List<ExpressionTree> values = new ArrayList<>();
    for (ExpressionTree argument : annotation.getArguments()) {
      String key = argument instanceof AssignmentTree it ? it.getVariable().toString() : "value";
      ExpressionTree value = argument instanceof AssignmentTree it ? it.getExpression() : argument;
      if (key.equals(name)) {
        values.addAll(value instanceof NewArrayTree all ? all.getInitializers() : List.of(value));
      }
    }
    return values.stream();
  }
}
