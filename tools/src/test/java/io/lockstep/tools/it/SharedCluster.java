package io.lockstep.tools.it;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Marks a {@link ClusterCase} that shares its cluster with other classes: three storage daemons, a
 * volume, and the mounts of {@link ClusterCase#mounted}. Such a class uses file names of its own,
 * and leaves all processes running. These classes run last, so that no other cluster runs beside
 * theirs.
 */
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@Order(Integer.MAX_VALUE - 1)
@ExtendWith(SharedCluster.Start.class)
@interface SharedCluster {
  /** Starts the cluster for the first class. JUnit closes what its root store holds. */
  final class Start implements BeforeAllCallback {
    @Override
    public void beforeAll(ExtensionContext context) throws Exception {
      if (ClusterCase.shared == null) {
        ClusterCase.start("shared", 3);
        ClusterCase.shared = ClusterCase.cluster;
        context
            .getRoot()
            .getStore(ExtensionContext.Namespace.GLOBAL)
            .put(Start.class, ClusterCase.shared);
      }
      ClusterCase.cluster = ClusterCase.shared;
    }
  }
}
