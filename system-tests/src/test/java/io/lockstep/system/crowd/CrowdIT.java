package io.lockstep.system.crowd;

import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ChildJvm;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.Threads;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Runs {@link CrowdRun} in a JVM of its own, because the mounts need more memory than a test. */
@Tag("soak")
@Needs(ROOT)
class CrowdIT {
  @Test
  @Timeout(value = 30, unit = TimeUnit.MINUTES)
  void crowdsLoseNothingAndCostEachMountAtMostTwiceTheMessages() throws Exception {
    List<String> command =
        ChildJvm.command(
            CrowdRun.class,
            "-ea",
            "-XX:TieredStopAtLevel=4",
            "-XX:-UseSerialGC",
            "-XX:+UseG1GC",
            "-Xmx2g",
            // A virtual machine can need seconds for the first use of so much memory. In a scene,
            // that would stop all mounts at once.
            "-Xms2g",
            "-XX:+AlwaysPreTouch",
            "-XX:MaxDirectMemorySize=3g",
            "-Xss512k",
            "-Dlockstep.log=ERROR",
            "-Dio.netty.leakDetection.level=disabled",
            "-Dio.netty.allocator.type=pooled",
            // Real mounts share no allocator, and no pauses for the large buffers of others.
            "-Dio.netty.allocator.numDirectArenas=100",
            "-XX:G1HeapRegionSize=8m",
            "-Dio.netty.recycler.maxCapacityPerThread=0");
    command.add(System.getProperty("crowd.mounts", "20,200"));
    command.add(System.getProperty("crowd.only", "all"));
    Process run = new ProcessBuilder(command).redirectErrorStream(true).start();
    // On another thread, because the timeout cannot interrupt a read.
    Threads output = new Threads();
    output.start("output", () -> run.inputReader().lines().forEach(System.out::println));
    try {
      int exitCode = run.waitFor();
      output.join();
      assertThat(exitCode).as("the exit code after the lines above").isZero();
    } finally {
      run.destroyForcibly();
    }
  }
}
