package io.lockstep.tools.rollout;

import io.lockstep.core.Checksums;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;

/**
 * What Kubernetes says of one node that stores data. Immutable.
 *
 * @param name the node's name
 * @param zone empty = none
 * @param cordoned whether a drain may follow: the node is cordoned, or an autoscaler removes it
 * @param pod the state of the pod that runs its machine
 * @param outdated whether that pod differs from the template of its DaemonSet
 */
public record PoolNode(
    String name, String zone, boolean cordoned, Pod pod, boolean outdated, Guard guard) {
  /** The state of a machine's pod. */
  public enum Pod {
    /** There is none, or it is being deleted. */
    ABSENT,
    /** It has never started, or keeps crashing, so it serves nothing. */
    DEAD,
    /** It runs, but its daemons have not all caught up. */
    UNREADY,
    /** Its daemons run. */
    READY
  }

  /** Whether a drain of the node would wait. */
  public enum Guard {
    /** The guard pod runs under its disruption budget. */
    CLOSED,
    /** The guard pod runs without a budget, so a drain can evict it. */
    OPEN,
    /** No guard pod runs, so the node may be destroyed at any moment. */
    GONE
  }

  private static final int NAME_LENGTH_MAX = 64;

  /**
   * The name of a node's machine: {@code oak}, and after each reinstallation {@code oak_2} and so
   * on. The name of a node has no underscore.
   */
  public static String machineName(String node, int life) {
    String suffix = life == 1 ? "" : "_" + life;
    if (node.length() + suffix.length() <= NAME_LENGTH_MAX) {
      return node + suffix;
    }
    // Version 0.3 has named machines so.
    byte[] digest = Checksums.sha256((node + "\n").getBytes(StandardCharsets.UTF_8));
    String end = "-" + HexFormat.of().formatHex(digest, 0, 4) + suffix;
    return node.substring(0, NAME_LENGTH_MAX - end.length()) + end;
  }

  public boolean hosts(String machine) {
    int mark = machine.lastIndexOf('_');
    String life = mark < 0 ? "1" : machine.substring(mark + 1);
    return life.matches("[0-9]{1,6}") && machine.equals(machineName(name, Integer.parseInt(life)));
  }
}
