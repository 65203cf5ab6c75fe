package io.lockstep.simulation.explore;

import io.lockstep.simulation.explore.OutageScene.Event;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Offers the events of an {@link OutageScene} to the explorer, up to a number of faults. An event's
 * code is twice its ordinal, plus one if its answer is lost. Immutable.
 *
 * @param last the code of the event that led here
 */
record OutageWorld(OutageScene scene, int faultsLeft, int last) implements World<OutageWorld> {
  private static final List<Event> EVENTS = List.of(Event.values());

  OutageWorld(OutageVariant variant, int faults) {
    this(new OutageScene(variant), faults, 0);
  }

  @Override
  public int[] events() {
    return IntStream.range(0, 2 * EVENTS.size())
        .filter(code -> isAnswered(code) || event(code).kind == Event.Kind.REQUEST)
        .filter(code -> faults(code) <= faultsLeft && scene.allows(event(code)))
        .toArray();
  }

  @Override
  public OutageWorld after(int code) {
    return new OutageWorld(
        scene.after(event(code), isAnswered(code)), faultsLeft - faults(code), code);
  }

  @Override
  public List<Violation> violations() {
    return scene.violations();
  }

  @Override
  public String key() {
    return scene.key() + (char) faultsLeft;
  }

  @Override
  public Step step() {
    return new Step(
        event(last).words, isAnswered(last) ? "" : "the answer is lost", scene.toString());
  }

  private static Event event(int code) {
    return EVENTS.get(code / 2);
  }

  private static boolean isAnswered(int code) {
    return code % 2 == 0;
  }

  private static int faults(int code) {
    return !isAnswered(code) || event(code).kind == Event.Kind.FAULT ? 1 : 0;
  }
}
