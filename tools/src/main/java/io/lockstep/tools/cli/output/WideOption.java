package io.lockstep.tools.cli.output;

import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Option;

/** {@code --wide}: adds columns that few users need. Confined to its command. */
public final class WideOption {
  @Option(names = "--wide", description = "show more details, such as ids and addresses")
  private boolean wide;

  public boolean isGiven() {
    return wide;
  }

  /** The usual cells, followed by the others if {@code --wide} is given. */
  public Object[] cells(List<?> usual, Object... others) {
    List<Object> cells = new ArrayList<>(usual);
    if (wide) {
      cells.addAll(List.of(others));
    }
    return cells.toArray();
  }

  public Table table(List<String> usual, String... others) {
    Object[] head = cells(usual, (Object[]) others);
    return new Table(List.of(head).toArray(String[]::new));
  }

  public boolean isWide() {
    return wide;
  }
}
