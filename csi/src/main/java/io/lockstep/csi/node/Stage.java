package io.lockstep.csi.node;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import io.lockstep.tools.process.Version;
import java.util.List;

/**
 * What the mount table does not say of a staged volume. Stored as JSON. Immutable.
 *
 * @param handle as Kubernetes gave it
 * @param volume its id
 * @param version of the mount's process
 */
@JsonIgnoreProperties(ignoreUnknown = true)
record Stage(
    String format, String handle, long volume, String point, List<String> options, String version) {
  static final String FORMAT = "lockstep-stage 1";

  /** A mount by this version. */
  static Stage of(String handle, long volume, String point, List<String> options) {
    return new Stage(FORMAT, handle, volume, point, options, Version.TEXT);
  }

  /** Damaged JSON may lack any field. */
  boolean hasAllFields() {
    return handle != null
        && volume != 0
        && point != null
        && point.indexOf('\0') < 0
        && options != null
        && version != null;
  }

  Stage upgraded() {
    return of(handle, volume, point, options);
  }
}
