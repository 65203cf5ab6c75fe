package io.lockstep.system.rig;

import java.io.IOException;
import java.util.Map;

/** Gives processes another time of day, by libfaketime. Their timers and files stay as they are. */
public final class FakeClock {
  private FakeClock() {}

  /** Returns the environment for such a process, with this setting of libfaketime. */
  public static Map<String, String> variables(String name, String value) throws IOException {
    String library =
        TestCluster.shell(
            "bash -c 'ls /usr/lib{/*,64,}/faketime/libfaketimeMT.so.1 2>/dev/null' | grep -m1 .");
    return Map.ofEntries(
        Map.entry(name, value),
        Map.entry("LD_PRELOAD", library.strip()),
        Map.entry("FAKETIME_CACHE_DURATION", "1"),
        Map.entry("FAKETIME_DONT_FAKE_MONOTONIC", "1"),
        Map.entry("FAKETIME_FORCE_MONOTONIC_FIX", "0"),
        Map.entry("NO_FAKE_STAT", "1"));
  }
}
