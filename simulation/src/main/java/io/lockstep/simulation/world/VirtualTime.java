package io.lockstep.simulation.world;

import io.lockstep.core.Agent;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.function.Consumer;

/**
 * The clock and the only event queue of the simulation. Events run in order of virtual time. Events
 * of the same time run in the order in which they were scheduled, so that a seed replays exactly.
 * Confined to the thread of the simulation.
 */
public final class VirtualTime {
  /** The number of events that may happen at one instant. More of them are an endless loop. */
  private static final int STILL_MAX = 2_000_000;

  private static final int NOTES_MAX = 4_000;
  private static final int COLUMN = 10;

  /** Called after every event, to check invariants. */
  public interface InvariantWatch {
    void afterEvent();
  }

  private static final class Event implements Comparable<Event>, Agent.Timer {
    private final long order;
    private final SimHost host;
    private final int life;
    private final String what;
    private final Runnable task;
    private final SimAgent agent;
    private long atNs;
    private boolean cancelled;

    Event(long atNs, long order, SimHost host, SimAgent agent, String what, Runnable task) {
      this.atNs = atNs;
      this.order = order;
      this.host = host;
      this.life = host == null ? 0 : host.life();
      this.agent = agent;
      this.what = what;
      this.task = task;
    }

    @Override
    public void cancel() {
      cancelled = true;
    }

    boolean isStale() {
      return cancelled || (host != null && (host.life() != life || !host.isUp()));
    }

    @Override
    public int compareTo(Event other) {
      int byTime = Long.compare(atNs, other.atNs);
      return byTime != 0 ? byTime : Long.compare(order, other.order);
    }
  }

  private final PriorityQueue<Event> queue = new PriorityQueue<>();
  private final ArrayDeque<String> notes = new ArrayDeque<>();
  private final Map<String, Integer> withdrawals = new HashMap<>();
  private final List<InvariantWatch> watches = new ArrayList<>();
  private Consumer<String> live = _ -> {};
  private long nowNs;
  private long order;
  private long steps;
  private long caughtUpNs;
  private int still;
  private long hash = 0xcbf29ce484222325L;
  private SimAgent running;
  private SimHost lastHost;

  public long nowNs() {
    return nowNs;
  }

  /** Events so far. */
  public long steps() {
    return steps;
  }

  /** The same for two runs that did the same things at the same times. */
  public long traceHash() {
    return hash;
  }

  public void watch(InvariantWatch watch) {
    watches.add(watch);
  }

  /** Passes every note from now on to {@code listener}, too. */
  public void tell(Consumer<String> listener) {
    live = listener;
  }

  /** Mixes bytes into the trace: what a message said, what an operation answered. */
  public void mix(long value) {
    hash = (hash ^ value) * 0x100000001b3L;
    hash ^= hash >>> 29;
  }

  /** Adds a line to the story, which is printed if the seed fails. */
  public void note(String who, String what) {
    mix(who.hashCode() * 31L + what.hashCode());
    String line = stamp() + " " + who + " ".repeat(Math.max(1, COLUMN - who.length())) + what;
    notes.add(line);
    if (notes.size() > NOTES_MAX) {
      notes.poll();
    }
    live.accept(line);
  }

  /**
   * Counts that a checker stops judging something, which a hunt sums up. It leaves the trace alone.
   *
   * @param reason what is no longer judged, and why, in the same words each time
   */
  public void withdraw(String reason) {
    withdrawals.merge(reason, 1, Integer::sum);
  }

  /** How often each reason was given to {@link #withdraw}. */
  public Map<String, Integer> withdrawals() {
    return Map.copyOf(withdrawals);
  }

  /** As "%10.6f" of the seconds, which would cost more than most events. */
  private String stamp() {
    long us = nowNs / 1000;
    String seconds = us / 1_000_000 + "." + Long.toString(1_000_000 + us % 1_000_000).substring(1);
    return " ".repeat(Math.max(0, COLUMN - seconds.length())) + seconds;
  }

  /** The last lines of the story. */
  public List<String> notes() {
    return List.copyOf(notes);
  }

  /** Schedules a task that belongs to no host. */
  public Agent.Timer at(long atNs, String what, Runnable task) {
    return add(Math.max(atNs, nowNs), null, null, what, task);
  }

  Agent.Timer add(long atNs, SimHost host, SimAgent agent, String what, Runnable task) {
    Event event = new Event(Math.max(atNs, nowNs), order++, host, agent, what, task);
    queue.add(event);
    return event;
  }

  /** The agent whose task runs now, or null. This agent is busy while its disk works. */
  public SimAgent running() {
    return running;
  }

  /** The host whose event runs now, or null. */
  public SimHost runningHost() {
    return lastHost;
  }

  /** Whether the latest event may have changed this host: it was its own, or that of no host. */
  public boolean mayHaveChanged(SimHost host) {
    return lastHost == null || lastHost == host;
  }

  void onCatchingUpUntil(long endNs) {
    caughtUpNs = Math.max(caughtUpNs, endNs);
  }

  /** False only if no host {@link SimHost#isCatchingUp}. Cheap enough to ask after every event. */
  public boolean mayAHostCatchUp() {
    return nowNs < caughtUpNs;
  }

  /** Runs the next event; false if there is none. */
  public boolean step() {
    Event event = queue.poll();
    if (event == null) {
      return false;
    }
    if (event.isStale()) {
      return true;
    }
    long laterNs = event.host == null ? 0 : event.host.pausedUntilNs();
    if (event.agent != null) {
      laterNs = Math.max(laterNs, event.agent.busyUntilNs());
    }
    if (laterNs > event.atNs) {
      event.atNs = laterNs;
      queue.add(event);
      return true;
    }
    run(event);
    return true;
  }

  private void run(Event event) {
    still = event.atNs == nowNs ? still + 1 : 0;
    if (still > STILL_MAX) {
      throw new AssertionError("time stands still at " + event.what);
    }
    nowNs = event.atNs;
    steps++;

    mix(nowNs);
    mix(event.what.hashCode());
    running = event.agent;
    lastHost = event.host;
    try {
      event.task.run();
    } catch (PowerCut cut) {
      cut.host().crash();
    } finally {
      running = null;
    }
    for (InvariantWatch watch : watches) {
      watch.afterEvent();
    }
  }

  /** Runs until nothing is left before {@code untilNs}. */
  public void runUntil(long untilNs) {
    while (!queue.isEmpty() && queue.peek().atNs <= untilNs) {
      step();
    }
    nowNs = Math.max(nowNs, untilNs);
  }
}
