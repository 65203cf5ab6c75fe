package io.lockstep.core;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/**
 * A decision with many inputs, read from text. The first line names the columns, and each other
 * line ends with its verdict. In a cell, {@code *} is any value, {@code a,b} is one of these, and
 * {@code !a,b} is any other. Each combination has exactly one row, so their order does not matter.
 * The verdict {@code IMPOSSIBLE} marks a combination that cannot occur. Immutable.
 *
 * @param columns the values of each column
 */
public record DecisionTable<V extends Enum<V>>(
    Class<V> type, List<Object[]> columns, List<Row<V>> rows) {
  /** Each cell is the set of the values that it matches. */
  public record Row<V>(List<Set<Object>> cells, V verdict) {
    public boolean matches(Object[] values) {
      int column = 0;
      while (column < values.length && cells.get(column).contains(values[column])) {
        column++;
      }
      return column == cells.size();
    }
  }

  /** Reads a table. Each column has the constants of an enum, or both booleans. */
  public static <V extends Enum<V>> DecisionTable<V> of(
      Class<V> type, List<Object[]> columns, String text) {
    DecisionTable<V> empty = new DecisionTable<>(type, columns, List.of());
    return new DecisionTable<>(type, columns, text.lines().skip(1).map(empty::row).toList());
  }

  /** The same table, but the row with the cells of {@code line} has the verdict of that line. */
  public DecisionTable<V> with(String line) {
    Row<V> changed = row(line);
    List<Row<V>> all = new ArrayList<>(rows);
    Check.that(all.removeIf(row -> row.cells.equals(changed.cells)), "it has no row %s", line);
    all.add(changed);
    return new DecisionTable<>(type, columns, List.copyOf(all));
  }

  /** Returns the verdict for these values, which come in the order of the columns. */
  public V ask(Object... values) {
    List<V> found = new ArrayList<>(1);
    for (Row<V> row : rows) {
      if (row.matches(values)) {
        found.add(row.verdict);
      }
    }
    boolean isClear = found.size() == 1 && !found.getFirst().name().equals("IMPOSSIBLE");
    Check.that(isClear, "the table answers %s to %s", found, Arrays.asList(values));
    return found.getFirst();
  }

  private Row<V> row(String line) {
    String[] words = line.split(" +", -1);
    List<Set<Object>> cells = new ArrayList<>();
    columns.forEach(values -> cells.add(cell(values, words[cells.size()])));
    return new Row<>(cells, Enum.valueOf(type, words[cells.size()]));
  }

  private static Set<Object> cell(Object[] values, String text) {
    Set<String> names = new HashSet<>(List.of(text.replace("!", "").split(",", -1)));
    boolean negated = names.remove("*") || text.startsWith("!");
    Set<Object> matched = new HashSet<>();
    for (Object value : values) {
      String name = value instanceof Boolean yes ? (yes ? "yes" : "no") : value.toString();
      if (names.remove(name.toLowerCase(Locale.ROOT)) != negated) {
        matched.add(value);
      }
    }
    Check.that(names.isEmpty(), "unknown values %s", names);
    return matched;
  }
}
