package io.lockstep.storage.repair;

import io.lockstep.core.Check;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;

/** Reads the tables of {@link Question}, and finds the row for a combination. Immutable. */
public final class RepairTable {
  public static final RepairTable PRODUCTION = new RepairTable(Question.values());

  /** Each cell is the set of the values that it matches. */
  private record Row(List<Set<Object>> cells, Verdict verdict) {
    boolean matches(Object[] values) {
      int column = 0;
      while (column < values.length && cells.get(column).contains(values[column])) {
        column++;
      }
      return column == cells.size();
    }
  }

  private final Map<Question, List<Row>> rows = new EnumMap<>(Question.class);

  private RepairTable(Question... questions) {
    for (Question question : questions) {
      rows.put(question, question.table.lines().skip(1).map(line -> row(question, line)).toList());
    }
  }

  /** The same tables, but the row with the cells of {@code line} has the verdict of that line. */
  public RepairTable with(Question question, String line) {
    Row changed = row(question, line);
    List<Row> all = new ArrayList<>(rows.get(question));
    Check.that(
        all.removeIf(row -> row.cells.equals(changed.cells)), "%s has no row %s", question, line);
    all.add(changed);
    RepairTable next = new RepairTable();
    next.rows.putAll(rows);
    next.rows.put(question, all);
    return next;
  }

  Verdict ask(Question question, Object... values) {
    List<Verdict> found = matches(question, values);
    Check.that(
        found.size() == 1 && found.get(0) != Verdict.IMPOSSIBLE,
        "%s answers %s to %s",
        question,
        found,
        Arrays.asList(values));
    return found.get(0);
  }

  List<Verdict> matches(Question question, Object... values) {
    List<Verdict> found = new ArrayList<>(1);
    for (Row row : rows.get(question)) {
      if (row.matches(values)) {
        found.add(row.verdict);
      }
    }
    return found;
  }

  static String[] columns(Question question) {
    return question.table.substring(0, question.table.indexOf('\n')).split(" +", -1);
  }

  private static Row row(Question question, String line) {
    String[] words = line.split(" +", -1);
    List<Set<Object>> cells = new ArrayList<>();
    for (String column : columns(question)) {
      cells.add(cell(Columns.values(column), words[cells.size()]));
    }
    return new Row(cells, Verdict.valueOf(words[cells.size()]));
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
