package io.lockstep.simulation.invariants;

import io.lockstep.core.SetConfig;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import io.lockstep.storage.marks.Copy;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Checks that members fetch the copies that they miss after each round, and that the cluster comes
 * to rest with equal replicas after the last one. It leaves the volume unmounted. Confined to the
 * thread of the simulation.
 */
public final class ReplicaCheck implements Part {
  private final Run run;
  private final boolean flipsBits;
  private boolean recovers;

  /**
   * @param flipsBits whether a fault explains wrong checksums
   */
  public ReplicaCheck(Run run, boolean flipsBits) {
    this.run = run;
    this.flipsBits = flipsBits;
  }

  @Override
  public void calm() {
    recovers = true;
  }

  @Override
  public boolean lingers() {
    return recovers && run.cluster().masters().configs().stream().anyMatch(this::fetchesCopies);
  }

  @Override
  public void check() {
    // A drill may damage copies, and leave them to its scrub.
    recovers = false;
    Convergence rest = new Convergence(run.cluster());
    rest.problems().forEach(run.findings()::add);
    if (flipsBits) {
      run.cluster().time().withdraw("the checksums at rest, since disks flip bits");
    } else {
      rest.wrongChecksums().forEach(run.findings()::add);
    }
  }

  /**
   * Whether a member in step misses an object that another one has, or all wait for settling (I14).
   */
  private boolean fetchesCopies(SetConfig set) {
    List<StorageNode> members = run.cluster().inStep(set);
    return MarkRows.objects(members.getFirst())
        .filter(key -> key.set() == set.set())
        .map(key ->
            members.stream()
                .map(node -> MarkRows.current(node, key.set(), key.inode()).copy())
                .collect(Collectors.toSet()))
        .anyMatch(copies ->
            copies.contains(Copy.MISSING) ? copies.size() > 1 : copies.equals(Set.of(Copy.LOST)));
  }
}
