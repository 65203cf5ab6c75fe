package io.lockstep.simulation.watched;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.simulation.check.History;
import io.lockstep.simulation.check.SnapshotImage;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.cluster.Variants;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;

/**
 * Runs the programs of one seed. They move on to a new {@link Scene} now and then, and as soon as a
 * fault has left the model in doubt. The former scene is still watched. Confined to the simulation.
 */
public final class WatchedFiles {
  private static final int SCENES_MAX = 2;

  private final Stage stage;
  private final Cluster cluster;
  private final ArrayDeque<Scene> scenes = new ArrayDeque<>();

  /**
   * @param healthy whether the seed has no faults, so that no call may fail
   */
  public WatchedFiles(Cluster cluster, Variants variants, History history, boolean healthy) {
    this.cluster = cluster;
    Risks risks = new Risks(cluster, history, healthy);
    Pace pace = new Pace(cluster.time(), variants.timing().mounts());
    this.stage = new Stage(risks, pace, variants.hasNamesBehind());
    cluster.time().watch(risks::afterEvent);
  }

  /** From now on, judges all caches after each event. */
  public void watchCaches() {
    List<CacheWatch> watches = cluster.mounts().stream().map(CacheWatch::new).toList();
    cluster.time().watch(() -> look(watches));
  }

  /** An answer can become wrong only if its mount has run, or a change has returned. */
  private void look(List<CacheWatch> watches) {
    boolean changed = stage.takeChanged();
    for (CacheWatch watch : watches) {
      if (changed || cluster.time().mayHaveChanged(watch.host())) {
        scenes.forEach(scene -> watch.look(scene.nodes, cluster.time().steps()));
      }
    }
  }

  /** Notes what the watched names may lead to in a snapshot that is cut now. */
  public List<SnapshotImage.Expectation> atCut() {
    return scenes.stream()
        .filter(scene -> !scene.mayHaveLostNames())
        .flatMap(scene -> scene.places.stream())
        .filter(place -> place.target().isKnown())
        .<SnapshotImage.Expectation>map(
            place -> PlaceAtSnapshotPoint.of(place, cluster.time().steps()))
        .toList();
  }

  /** Runs one short program. Must run on a fiber of the mount. */
  public void runProgram(MountNode mount, String name, Random chance) throws Outcome {
    try {
      stage.pace.awaitTurn(mount);
      if (needsScene()) {
        addScene(mount.vfs(), chance);
      }
      scenes.getLast().onStep();
      new Script(new Program(stage, scenes.getLast(), mount, name, chance)).run();
    } catch (Outcome e) {
      if (stage.risks.isHealthy()) {
        throw new AssertionError("a call of " + name + " has failed in a healthy cluster", e);
      }
      throw e;
    }
  }

  /** The last program has ended. */
  public void end() {
    scenes.forEach(this::countUnknown);
  }

  private void countUnknown(Scene scene) {
    if (scene.mayHaveLostNames()) {
      cluster.time().withdraw("the names of a watched scene in snapshots, since some may be lost");
    }
    Stream.concat(
            scene.places.stream().<Fact>map(Node.Place::target),
            scene.nodes.stream().flatMap(node -> node.facts().stream()))
        .filter(fact -> !fact.isKnown())
        .forEach(
            _ -> cluster.time().withdraw("a watched fact, whose change failed or may be lost"));
  }

  private boolean needsScene() {
    return scenes.isEmpty() || scenes.getLast().isOver();
  }

  private void addScene(Vfs vfs, Random chance) throws Outcome {
    Scene scene = new Scene();
    for (int names : List.of(2 + chance.nextInt(3), 1)) {
      Node directory = stage.newNode(true);
      directory.inode =
          vfs.makeDirectory(
                  Program.ROOT,
                  vfs.options().root(),
                  ByteString.copyFromUtf8(directory.label),
                  directory.mode.newest())
              .getInode();
      vfs.fsyncDirectory(vfs.options().root());
      scene.add(directory);
      for (int i = 0; i < names; i++) {
        scene.addPlace(directory, "name" + i);
      }
    }
    // Another program may have been faster.
    if (needsScene()) {
      scenes.add(scene);
      if (scenes.size() > SCENES_MAX) {
        countUnknown(scenes.remove());
      }
    }
  }
}
