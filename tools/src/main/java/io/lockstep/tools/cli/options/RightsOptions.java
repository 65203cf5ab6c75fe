package io.lockstep.tools.cli.options;

import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClientRights;
import io.lockstep.tools.cluster.ClientRights.VolumeRight;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Option;
import picocli.CommandLine.TypeConversionException;

/** The options that set or change the rights of a client. Confined to its command. */
public final class RightsOptions {
  /** Each is a part of the client's certificate, and so of every handshake. */
  private static final int VOLUMES_MAX = 64;

  /**
   * One {@code --volume}. Immutable.
   *
   * @param access ro, rw, or empty
   */
  record NamedVolume(String name, String access) {
    /** Converts the text for picocli. */
    static final class Converter implements ITypeConverter<NamedVolume> {
      @Override
      public NamedVolume convert(String text) {
        String[] parts = text.split(":", 2);
        if (text.contains(",") || (parts.length == 2 && !parts[1].matches("r[ow]"))) {
          throw new TypeConversionException(
              "\"%s\": expected NAME, NAME:ro or NAME:rw; repeat --volume for each volume"
                  .formatted(text));
        }
        String name = new VolumeName.Converter().convert(parts[0]).text();
        return new NamedVolume(name, parts.length == 2 ? parts[1] : "");
      }
    }
  }

  @Option(
      names = "--volume",
      paramLabel = "NAME[:ro|:rw]",
      converter = NamedVolume.Converter.class,
      description =
          "let the client mount only this volume, with :ro only to read it; repeat it for each of"
              + " the client's volumes (default for a new client: the only volume)")
  private List<NamedVolume> volumes = new ArrayList<>();

  @Option(names = "--read-only", description = "let the client only read")
  private boolean readOnly;

  @Option(
      names = "--all-volumes",
      description = "let the client mount all volumes, also later ones")
  private boolean allVolumes;

  @Option(names = "--read-write", description = "let a client that could only read also write")
  private boolean readWrite;

  public boolean namesVolumes() {
    return !volumes.isEmpty();
  }

  /** Whether an option says which volumes the client may mount. */
  public boolean choosesVolumes() {
    return namesVolumes() || allVolumes;
  }

  public boolean isAnyGiven() {
    return namesVolumes() || readOnly || allVolumes || readWrite;
  }

  public void refuseContradictions(boolean provisioner) throws UserError {
    if (provisioner && (namesVolumes() || readOnly)) {
      throw UserError.misuse(
          "--provisioner takes no --volume or --read-only; lockstep volume set --owner gives it a volume");
    }
    if (allVolumes && (provisioner || namesVolumes())) {
      throw UserError.misuse(
          "--all-volumes contradicts %s; leave one of them out",
          provisioner ? "--provisioner" : "--volume");
    }
    if (readOnly && readWrite) {
      throw UserError.misuse("--read-write contradicts --read-only; leave one of them out");
    }
    if (volumes.size() > VOLUMES_MAX) {
      throw UserError.misuse(
          "--volume is given %d times, expected at most %d; give --all-volumes instead",
          volumes.size(), VOLUMES_MAX);
    }
    Set<String> seen = new HashSet<>();
    for (NamedVolume volume : volumes) {
      if (!seen.add(volume.name)) {
        throw UserError.misuse("--volume names %s twice; give it once", volume.name);
      }
      if (volume.access.equals("rw") ? readOnly : volume.access.equals("ro") && readWrite) {
        throw UserError.misuse(
            "%s contradicts --volume %s:%s; leave it out, and give each volume :ro or :rw",
            readOnly ? "--read-only" : "--read-write", volume.name, volume.access);
      }
    }
  }

  /** The rights of a client that had these before. What no option names stays as it was. */
  public ClientRights applyTo(ClientRights before) {
    List<NamedVolume> named = volumes;
    if (allVolumes) {
      named = List.of(new NamedVolume("", ""));
    } else if (!namesVolumes()) {
      named = before.volumes().stream().map(right -> new NamedVolume(right.volume(), "")).toList();
    }
    return new ClientRights(
        named.stream().map(each -> new VolumeRight(each.name, isReadOnly(each, before))).toList());
  }

  private boolean isReadOnly(NamedVolume volume, ClientRights before) {
    return volume.access.isEmpty()
        ? readOnly || (before.keepsReadOnly(volume.name) && !readWrite)
        : volume.access.equals("ro");
  }
}
