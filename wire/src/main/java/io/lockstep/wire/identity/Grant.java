package io.lockstep.wire.identity;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.wire.message.GrantMessage;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * One thing that a certificate allows its holder. Immutable.
 *
 * @param role that the holder may announce; never GUEST
 * @param volume that a client may mount; empty = all volumes
 * @param readOnly whether a client may only read
 * @param mirror whether the client is a mirror of that volume, which reads only snapshots (P51)
 */
public record Grant(Role role, String volume, boolean readOnly, boolean mirror) {
  private static final Pattern URI =
      Pattern.compile("lockstep:([a-z]+)(?::([A-Za-z0-9._-]*):(ro|rw|mirror))?");
  private static final Pattern VOLUME = Pattern.compile("[A-Za-z0-9._-]*");

  /** Everything: what the shared secret of a cluster on one machine allows. */
  public static final List<Grant> ALL =
      Stream.of(Role.CLIENT, Role.STORAGE, Role.MASTER, Role.ADMIN).map(Grant::of).toList();

  public Grant {
    if (role == Role.GUEST) {
      throw new IllegalArgumentException("a guest needs no grant");
    }
    if (role != Role.CLIENT && (readOnly || !volume.isEmpty())) {
      throw new IllegalArgumentException("only a client's grant can be for one volume");
    }
    if (!VOLUME.matcher(volume).matches()) {
      throw new IllegalArgumentException("'" + volume + "' is no name of a volume");
    }
    if (mirror && (!readOnly || volume.isEmpty())) {
      throw new IllegalArgumentException("a mirror may only read, and only one volume");
    }
  }

  /** Of anything but a mirror. */
  public Grant(Role role, String volume, boolean readOnly) {
    this(role, volume, readOnly, false);
  }

  /** The whole role. */
  public static Grant of(Role role) {
    return new Grant(role, "", false);
  }

  /** Whether one of {@code grants} is for this role. */
  public static boolean allow(List<Grant> grants, Role role) {
    return grants.stream().anyMatch(grant -> grant.role == role);
  }

  /** Whether a session of this role may mount {@code volume}, to write unless {@code reading}. */
  public static boolean allowVolume(List<Grant> grants, Role role, String volume, boolean reading) {
    return grants.stream()
        .filter(grant -> grant.role == role && (reading || !grant.readOnly))
        .anyMatch(grant -> grant.volume.isEmpty() || grant.volume.equals(volume));
  }

  /** How a certificate says it: {@code lockstep:ROLE[:VOLUME:ro|rw|mirror]}. */
  String uri() {
    boolean whole = volume.isEmpty() && !readOnly;
    String right = mirror ? ":mirror" : readOnly ? ":ro" : ":rw";
    return "lockstep:" + role + (whole ? "" : ":" + volume + right);
  }

  /** Throws BAD_REQUEST for a URI that this version does not know. */
  static Grant ofUri(String uri) throws Outcome {
    Matcher parts = URI.matcher(uri);
    if (parts.matches()) {
      for (Role role : Role.values()) {
        if (role.toString().equals(parts.group(1))) {
          String volume = parts.group(2) == null ? "" : parts.group(2);
          boolean mirror = "mirror".equals(parts.group(3));
          return checked(role, volume, mirror || "ro".equals(parts.group(3)), mirror);
        }
      }
    }
    throw new Outcome(ErrorCode.BAD_REQUEST, "unknown grant '" + uri + "'");
  }

  public GrantMessage message() {
    return GrantMessage.newBuilder()
        .setRole(role.message())
        .setVolume(volume)
        .setReadOnly(readOnly)
        .setMirror(mirror)
        .build();
  }

  /** Throws BAD_REQUEST for a grant that cannot be. */
  public static Grant of(GrantMessage message) throws Outcome {
    Role role = Role.of(message.getRole());
    if (role == null) {
      throw new Outcome(ErrorCode.BAD_REQUEST, "a grant has an unknown role");
    }
    return checked(role, message.getVolume(), message.getReadOnly(), message.getMirror());
  }

  private static Grant checked(Role role, String volume, boolean readOnly, boolean mirror)
      throws Outcome {
    try {
      return new Grant(role, volume, readOnly, mirror);
    } catch (IllegalArgumentException e) {
      throw new Outcome(ErrorCode.BAD_REQUEST, e.getMessage());
    }
  }

  /** For people: "admin", or "client of demo (read-only)". */
  @Override
  public String toString() {
    if (mirror) {
      return "mirror of " + volume;
    }
    return role + (volume.isEmpty() ? "" : " of " + volume) + (readOnly ? " (read-only)" : "");
  }
}
