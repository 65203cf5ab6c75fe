package io.lockstep.simulation.faults;

import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import io.lockstep.simulation.work.ApplicationPool;
import io.lockstep.simulation.world.Chance;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;

/**
 * Gives each round, and each drill, new {@link Faults}. Confined to the thread of the simulation.
 */
public final class FaultRounds implements Part {
  private final Run run;
  private final ApplicationPool pool;
  private final Set<Fault> kinds;
  private final List<Faults> rounds = new ArrayList<>();
  private List<AimedFaults.Plot> plots = List.of(AimedFaults.Plot.values());

  public FaultRounds(Run run, ApplicationPool pool, Set<Fault> kinds) {
    this.run = run;
    this.pool = pool;
    this.kinds = kinds;
  }

  /** All aimed faults follow this plot. */
  public void follow(AimedFaults.Plot plot) {
    plots = List.of(plot);
  }

  public Set<Fault> kinds() {
    return kinds;
  }

  /** Those of the round that has begun last. */
  public Faults current() {
    return rounds.getLast();
  }

  @Override
  public void disturb() {
    begin(kinds);
  }

  private void begin(Set<Fault> chosen) {
    Chance chance = run.chance().of("faults " + rounds.size());
    rounds.add(new Faults(run.cluster(), chance, run.history(), pool, chosen));
    current().start(plots);
  }

  @Override
  public boolean isBusy() {
    return current().isStormy();
  }

  @Override
  public void calm() {
    current().stop();
  }

  @Override
  public boolean lingers() {
    return current().lingers();
  }

  @Override
  public int faultCount() {
    return rounds.stream().mapToInt(Faults::happened).sum();
  }

  /** Runs one storm outside the rounds, with traps and the faults of this seed. */
  public void runStorm() {
    runStormWithout(Set.of());
  }

  /** The same without these faults. */
  public void runStormWithout(Set<Fault> spared) {
    Set<Fault> chosen = EnumSet.of(Fault.TRAPS, Fault.STORM);
    chosen.addAll(kinds);
    chosen.removeAll(spared);
    begin(chosen);
    while (isBusy() && run.cluster().time().step()) {}
    calm();
  }
}
