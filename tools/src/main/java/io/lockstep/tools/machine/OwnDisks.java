package io.lockstep.tools.machine;

import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.config.Differences;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/** The disks of a machine, beside those that a repeated command names. Immutable. */
public record OwnDisks(ClusterDirectory directory) {
  /** Compares them all, in any order, and the classes that were named. */
  public void compare(List<Path> typed, Differences differences) throws IOException, UserError {
    Set<String> asked = new TreeSet<>();
    for (Path each : typed) {
      GivenDisk disk = GivenDisk.parse(each);
      Path place = disk.directory();
      Path real = Files.exists(place) ? place.toRealPath() : place.toAbsolutePath().normalize();
      asked.add(real.toString());
      for (String role : storages()) {
        if (disk.diskClass().isPresent() && place(role).equals(real)) {
          differences.compare(
              "the class of " + real, directory.disks().classes().of(role), disk.diskClass().get());
        }
      }
    }
    Set<String> own = new TreeSet<>();
    storages().forEach(role -> own.add(place(role).toString()));
    differences.compare("--disk", String.join(" ", own), String.join(" ", asked));
  }

  private List<String> storages() {
    return directory.isClient() ? List.of() : directory.storages();
  }

  private Path place(String role) {
    return directory.data(role).getParent();
  }
}
