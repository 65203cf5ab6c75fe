package io.lockstep.simulation.watched;

import io.lockstep.core.Outcome;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.watched.Node.Place;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Timestamp;
import java.util.Collections;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * One call that changes something, and what it does to the model. Calls overlap unless they change
 * the same {@link Timeline}, or a kernel would lock the same inode for them. Confined to the fiber
 * of its program.
 */
final class ModelledCall {
  interface Answering {
    Attributes run() throws Outcome;
  }

  private record InodeLock(MountNode mount, Node node) {}

  private final Program program;
  private final String what;
  private final Set<Object> claims = new HashSet<>();
  private final Map<Fact, Runnable> effects = new LinkedHashMap<>();
  private final Map<Fact, BooleanSupplier> risks = new LinkedHashMap<>();
  private boolean byName;

  ModelledCall(Program program, String what) {
    this.program = program;
    this.what = what;
  }

  <T> ModelledCall sets(Timeline<T> fact, T value) {
    claims.add(fact);
    effects.put(fact, () -> fact.begin(value));
    return this;
  }

  /**
   * @param chosen null = the present time
   */
  ModelledCall setsTime(FileTime time, @Nullable Timestamp chosen) {
    effects.put(time, () -> time.begin(chosen));
    return this;
  }

  ModelledCall touches(Node node) {
    claims.add(new InodeLock(program.mount, node));
    return setsTime(node.ctime, null);
  }

  /** Moves the times that the holder of a file's lease keeps. */
  ModelledCall modifies(Node file, @Nullable Timestamp mtime) {
    claims.add(file.content);
    BooleanSupplier risk = program.stage.risks.ofTimes(program.mount, file);
    List.of(file.atime, file.mtime, file.ctime).forEach(time -> risks.put(time, risk));
    return touches(file).setsTime(file.mtime, mtime);
  }

  ModelledCall writes(Node file, Content after) {
    risks.put(file.content, program.stage.risks.ofBytes(program.mount, file));
    return modifies(file, null).sets(file.content, after);
  }

  ModelledCall names(Place place, @Nullable Node node) {
    byName = true;
    return touches(place.directory())
        .setsTime(place.directory().mtime, null)
        .sets(place.target(), Optional.ofNullable(node));
  }

  ModelledCall addsLinks(Node node, int count) {
    return touches(node).sets(node.links, node.links.newest() + count);
  }

  /** No other call may change this meanwhile. */
  ModelledCall keeps(Timeline<?> fact) {
    claims.add(fact);
    return this;
  }

  /** The mount may answer the call itself (P18). Call this last. */
  ModelledCall maybeBehind() {
    if (program.stage.namesBehind) {
      BooleanSupplier risk = program.stage.risks.ofNames(program.mount);
      program.scene.risks.putIfAbsent(program.mount, risk);
      effects.keySet().forEach(fact -> risks.put(fact, risk));
    }
    return this;
  }

  /**
   * As {@link #tryRun}. The kernel takes the attributes in the answer, so they must show the
   * change.
   */
  void maybeRunAndJudge(Node node, Answering call) throws Outcome {
    Witness witness = program.witness("the answer to a change");
    Attributes[] answer = new Attributes[1];
    if (tryRun(() -> answer[0] = call.run())) {
      Set<Fact> own = new HashSet<>(effects.keySet());
      // Other calls may have moved it meanwhile.
      own.remove(node.ctime);
      witness.afterChanging(own).attributes(node, answer[0]);
    }
  }

  /** Returns false, and does nothing, if another call is in the way. */
  boolean tryRun(Program.Call call) throws Outcome {
    Scene scene = program.scene;
    if (scene.isInDoubt() || !Collections.disjoint(scene.claimed, claims)) {
      return false;
    }
    scene.claimed.addAll(claims);
    effects.values().forEach(Runnable::run);
    risks.forEach((fact, risk) -> fact.onUnsynced(program.mount, risk));
    program.note(what);
    boolean done = false;
    try {
      call.run();
      done = true;
    } finally {
      // Also if the mount dies.
      if (!done) {
        effects.keySet().forEach(Fact::onFailed);
        scene.onFailed();
      }
    }
    program.note(what + ": done");
    if (byName && scene.mayHaveLostNames()) {
      // The call may have met another file than the model expects.
      scene.abandon();
    }
    effects.keySet().forEach(fact -> fact.end(program.instant()));
    scene.claimed.removeAll(claims);
    program.stage.onChanged();
    return true;
  }
}
