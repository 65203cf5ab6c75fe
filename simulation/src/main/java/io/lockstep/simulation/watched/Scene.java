package io.lockstep.simulation.watched;

import com.google.protobuf.ByteString;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.watched.Node.Place;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Two directories with a few names, on which all programs work for a while. Confined to the
 * simulation.
 */
final class Scene {
  private static final int NODES_MAX = 12;
  private static final int STEPS = 80;

  final List<Place> places = new ArrayList<>();

  /** All that have a name, and those that have lost theirs last. */
  final List<Node> nodes = new ArrayList<>();

  /** What the calls under way have for themselves. */
  final Set<Object> claimed = new HashSet<>();

  /** Each tells whether names that were written behind may be lost. */
  final Map<MountNode, BooleanSupplier> risks = new HashMap<>();

  /** The node whose extended attribute a long run of changes has just changed last. */
  @Nullable Node restamped;

  private int steps;
  private boolean failed;

  void add(Node node) {
    if (nodes.size() >= NODES_MAX) {
      nodes.stream().filter(Node::isRemoved).findFirst().ifPresent(nodes::remove);
    }
    nodes.add(node);
  }

  void addPlace(Node directory, String name) {
    Place place =
        new Place(directory, ByteString.copyFromUtf8(name), new Timeline<>(Optional.empty()));
    directory.places.add(place);
    places.add(place);
  }

  void onStep() {
    steps++;
  }

  void onFailed() {
    failed = true;
  }

  /** Whether the model may be wrong about which file a call by name would change. */
  boolean isInDoubt() {
    return failed || mayHaveLostNames();
  }

  boolean mayHaveLostNames() {
    return risks.values().stream().anyMatch(BooleanSupplier::getAsBoolean);
  }

  /** Nothing in it is judged any more. */
  void abandon() {
    places.forEach(place -> place.target().onFailed());
    nodes.forEach(node -> node.facts().forEach(Fact::onFailed));
  }

  boolean isOver() {
    return steps >= STEPS || isInDoubt();
  }
}
