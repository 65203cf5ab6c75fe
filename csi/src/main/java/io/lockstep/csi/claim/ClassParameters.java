package io.lockstep.csi.claim;

import static io.lockstep.csi.rpc.Refusals.refusal;

import io.grpc.Status;
import io.grpc.StatusException;
import io.lockstep.core.DiskClass;
import io.lockstep.core.Limits;
import io.lockstep.csi.message.VolumeCapability;
import io.lockstep.metadata.catalogue.VolumeOperations;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * The parameters of a StorageClass. They come back to nodes as the attributes of a volume.
 * Immutable.
 *
 * @param minReplicas as many as writes need
 * @param shared whether the claim has several access modes, of which the kubelet names only the
 *     first
 * @param groupAcl whether a default ACL opens new files to the fsGroup, whatever the umask
 * @param diskClass of the disks for its replicas; empty = any
 */
public record ClassParameters(
    int replicas,
    int minReplicas,
    boolean handover,
    boolean shared,
    boolean groupAcl,
    String diskClass) {
  private static final String SHARED = "csi.lockstep.io/shared";
  private static final int USUAL_REPLICAS = 3;
  private static final List<String> KEYS =
      List.of("replicas", "minReplicas", "handover", "groupAcl", "diskClass");

  public static ClassParameters of(Map<String, String> given) throws StatusException {
    refuseUnknown(given, KEYS);
    int replicas = number(given, "replicas", USUAL_REPLICAS, Limits.MEMBERS_MAX);
    int majority = VolumeOperations.minReplicas(replicas, 0);
    return new ClassParameters(
        replicas,
        number(given, "minReplicas", majority, replicas),
        flag(given, "handover", true),
        given.containsKey(SHARED),
        flag(given, "groupAcl", false),
        diskClass(given));
  }

  /** Keys with a domain, such as {@code csi.storage.k8s.io/pv/name}, are those of Kubernetes. */
  public static void refuseUnknown(Map<String, String> given, List<String> known)
      throws StatusException {
    for (String key : given.keySet()) {
      if (!key.contains("/") && !known.contains(key)) {
        throw refusal(
            Status.INVALID_ARGUMENT,
            "unknown parameter \"%s\", expected %s",
            key,
            known.isEmpty() ? "none" : String.join(", ", known));
      }
    }
  }

  private static int number(Map<String, String> given, String key, int usual, int max)
      throws StatusException {
    String text = given.getOrDefault(key, Integer.toString(usual)).strip();
    int number = text.matches("[0-9]{1,9}") ? Integer.parseInt(text) : 0;
    if (number < 1 || number > max) {
      throw refusal(
          Status.INVALID_ARGUMENT, "parameter %s is \"%s\", expected 1 to %d", key, text, max);
    }
    return number;
  }

  private static String diskClass(Map<String, String> given) throws StatusException {
    String text = given.getOrDefault("diskClass", "").strip();
    if (!text.isEmpty() && !DiskClass.isWord(text)) {
      throw refusal(
          Status.INVALID_ARGUMENT,
          "parameter diskClass is \"%s\", expected %s",
          text,
          DiskClass.EXPECTED);
    }
    return DiskClass.of(text);
  }

  private static boolean flag(Map<String, String> given, String key, boolean usual)
      throws StatusException {
    String text = given.getOrDefault(key, Boolean.toString(usual));
    return switch (text.strip().toLowerCase(Locale.ROOT)) {
      case "true", "yes", "on" -> true;
      case "false", "no", "off" -> false;
      default ->
          throw refusal(
              Status.INVALID_ARGUMENT, "parameter %s is \"%s\", expected true or false", key, text);
    };
  }

  /** What nodes need to know of a claim with these capabilities. */
  public Map<String, String> context(List<VolumeCapability> capabilities) {
    Map<String, String> context = new HashMap<>(Map.of("handover", Boolean.toString(handover)));
    if (capabilities.stream().map(VolumeCapability::getAccessMode).distinct().count() > 1) {
      context.put(SHARED, "true");
    }
    if (groupAcl) {
      context.put("groupAcl", "true");
    }
    return context;
  }
}
