package io.lockstep.simulation.watched;

import io.lockstep.simulation.check.FileModel;
import io.lockstep.simulation.check.SnapshotImage;
import io.lockstep.simulation.watched.Node.Place;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/** What one name may lead to in a snapshot. Immutable. */
record PlaceAtSnapshotPoint(String path, boolean mayBeFree, List<Version> versions)
    implements SnapshotImage.Expectation {
  /** What a node may have had at the cut. An empty list allows anything. */
  record Version(List<Integer> modes, List<Content> contents) {
    boolean allows(SnapshotImage.Entry found) {
      int size = found.bytes().size();
      // A read that asks for more shows the end of the file.
      byte[] read = Arrays.copyOf(found.bytes().toByteArray(), size + 1);
      return (modes.isEmpty() || modes.contains(found.mode()))
          && (contents.isEmpty() || Content.allowsRead(contents, 0, read, size));
    }
  }

  static PlaceAtSnapshotPoint of(Place place, long instant) {
    List<Optional<Node>> targets = place.target().since(instant);
    return new PlaceAtSnapshotPoint(
        place.toString(),
        targets.contains(Optional.<Node>empty()),
        targets.stream()
            .flatMap(Optional::stream)
            .map(node -> new Version(known(node.mode, instant), known(node.content, instant)))
            .toList());
  }

  private static <T> List<T> known(Timeline<T> fact, long instant) {
    return fact.isKnown() ? List.copyOf(fact.since(instant)) : List.of();
  }

  @Override
  public void judge(SnapshotImage image) {
    SnapshotImage.Entry found = image.entries().get(path);
    if (found == null) {
      image.require(mayBeFree, path, "is missing");
    } else if (versions.stream().noneMatch(version -> version.allows(found))) {
      throw image.wrong(
          path,
          "has mode "
              + found.mode()
              + " and "
              + FileModel.describe(image.bytes(path))
              + ", but was one of "
              + versions);
    }
  }
}
