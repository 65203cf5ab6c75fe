package io.lockstep.tools.cli.views;

import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.wire.message.ListMovesReply;
import io.lockstep.wire.message.MoveRow;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Says why volumes still have more replicas than they want. Immutable. */
public final class SurplusViews {
  private SurplusViews() {}

  /** One line for each such volume. */
  static List<String> lines(ListMovesReply all) {
    List<String> lines = new ArrayList<>();
    byVolume(all)
        .forEach((volume, sets) ->
            lines.add(
                "volume "
                    + volume
                    + " keeps its surplus replicas until a scrub has found the others whole: "
                    + obstacle(sets).orElse(left(sets) + " left to read")));
    return lines;
  }

  /** A scrub that makes progress is no finding. */
  public static List<Finding> findings(ListMovesReply all, String cluster) {
    List<Finding> found = new ArrayList<>();
    byVolume(all)
        .forEach((volume, sets) ->
            obstacle(sets)
                .ifPresent(why ->
                    found.add(
                        new Finding(
                            "volume " + volume,
                            "keeps its surplus replicas",
                            why,
                            "mend what is named above, and then: lockstep scrub "
                                + volume
                                + cluster))));
    return found;
  }

  private static Map<String, List<MoveRow>> byVolume(ListMovesReply all) {
    return all.getSurplusList().stream()
        .collect(Collectors.groupingBy(MoveRow::getVolume, TreeMap::new, Collectors.toList()));
  }

  private static Optional<String> obstacle(List<MoveRow> sets) {
    return sets.stream().map(MoveRow::getWaitsFor).filter(why -> !why.isEmpty()).findFirst();
  }

  private static String left(List<MoveRow> sets) {
    return Words.bytes(
        sets.stream().mapToLong(set -> set.getBytesTotal() - set.getBytesDone()).sum());
  }
}
