package io.lockstep.tools.cluster;

import io.lockstep.wire.message.GrantMessage;
import io.lockstep.wire.message.IdentityRow;
import io.lockstep.wire.message.ListIdentitiesReply;
import io.lockstep.wire.message.RoleMessage;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * What a client may do. Immutable.
 *
 * @param volumes by name; never empty
 */
public record ClientRights(List<VolumeRight> volumes) {
  public static final ClientRights ALL = new ClientRights("", /* readOnly= */ false);

  /**
   * Immutable.
   *
   * @param volume that the client may mount; empty = all
   */
  public record VolumeRight(String volume, boolean readOnly) {
    private boolean covers(VolumeRight other) {
      return (volume.isEmpty() || volume.equals(other.volume)) && (!readOnly || other.readOnly);
    }

    private String words() {
      return (readOnly ? "only read " : "read and write ")
          + (volume.isEmpty() ? "all volumes" : "volume " + volume);
    }
  }

  public ClientRights {
    volumes = volumes.stream().sorted(Comparator.comparing(VolumeRight::volume)).toList();
  }

  /**
   * @param volume empty = all
   */
  public ClientRights(String volume, boolean readOnly) {
    this(List.of(new VolumeRight(volume, readOnly)));
  }

  /** Empty for a machine or a provisioner. */
  public static Optional<ClientRights> of(IdentityRow row) {
    List<GrantMessage> grants = row.getGrantsList();
    if (grants.isEmpty() || grants.stream().anyMatch(g -> g.getRole() != RoleMessage.CLIENT)) {
      return Optional.empty();
    }
    return Optional.of(
        new ClientRights(
            grants.stream().map(g -> new VolumeRight(g.getVolume(), g.getReadOnly())).toList()));
  }

  /**
   * The rights that a new token for this name keeps; empty for a new name. A token that was never
   * used counts if it limits the client, but not if it would have allowed more.
   */
  public static Optional<ClientRights> kept(ListIdentitiesReply known, String name) {
    Optional<ClientRights> held = find(known.getIdentitiesList(), name);
    return find(known.getUnusedTokensList(), name)
        .filter(offered -> held.isEmpty() || !offered.exceed(held.get()))
        .or(() -> held);
  }

  private static Optional<ClientRights> find(List<IdentityRow> rows, String name) {
    return rows.stream()
        .filter(row -> row.getName().equals(name))
        .findFirst()
        .flatMap(ClientRights::of);
  }

  /** Whether these allow anything that the others do not. */
  public boolean exceed(ClientRights others) {
    return volumes.stream()
        .anyMatch(right -> others.volumes.stream().noneMatch(other -> other.covers(right)));
  }

  /** Whether the client may write nowhere. */
  public boolean readOnly() {
    return volumes.stream().allMatch(VolumeRight::readOnly);
  }

  /**
   * Whether a new token keeps the client from writing this volume, unless an option says otherwise.
   * Another volume is writable only if all present ones are.
   */
  public boolean keepsReadOnly(String volume) {
    return volumes.stream()
        .filter(right -> right.volume.equals(volume))
        .map(VolumeRight::readOnly)
        .findAny()
        .orElse(volumes.stream().anyMatch(VolumeRight::readOnly));
  }

  /** The names of the volumes, with commas between them; empty = all. */
  public String names() {
    return volumes.stream().map(VolumeRight::volume).collect(Collectors.joining(","));
  }

  public List<GrantMessage> grants() {
    return volumes.stream()
        .map(right ->
            GrantMessage.newBuilder()
                .setRole(RoleMessage.CLIENT)
                .setVolume(right.volume)
                .setReadOnly(right.readOnly)
                .build())
        .toList();
  }

  /** Continues "the client may ...". */
  public String words() {
    return volumes.stream().map(VolumeRight::words).collect(Collectors.joining(", and "));
  }
}
