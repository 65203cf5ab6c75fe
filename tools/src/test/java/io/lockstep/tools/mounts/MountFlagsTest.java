package io.lockstep.tools.mounts;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.tools.UserError;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class MountFlagsTest {
  private static MountFlags parse(String... options) throws UserError {
    return MountFlags.parse(Path.of("/mnt"), List.of(options));
  }

  @Test
  void nothingSaidIsCoherentAndBuffered() throws UserError {
    MountFlags flags = parse();
    assertThat(flags.client().writeback()).isTrue();
    assertThat(flags.mount().keepSeconds()).isZero();
    assertThat(flags.mount().readOnly()).isFalse();
  }

  @Test
  void callsWaitUnlessTheLastOptionSetsATimeout() throws UserError {
    assertThat(parse().timeoutNs()).isEmpty();
    assertThat(parse("soft", "hard", "intr").timeoutNs()).isEmpty();
    assertThat(parse("hard", "soft").timeoutNs()).hasValue(TimeUnit.SECONDS.toNanos(30));
    assertThat(parse("timeout=2min", "soft").timeoutNs()).hasValue(TimeUnit.MINUTES.toNanos(2));
    assertThatThrownBy(() -> parse("timeout=0")).hasMessageContaining("timeout");
  }

  @Test
  void eachOptionSetsItsPart() throws UserError {
    MountFlags flags = parse("ro", "writeback=off", "cache=loose", "lease-idle=2s", "noexec");
    assertThat(flags.client().writeback()).isFalse();
    assertThat(flags.client().leaseIdleNs()).isEqualTo(TimeUnit.SECONDS.toNanos(2));
    assertThat(flags.mount().keepSeconds()).isPositive();
    assertThat(flags.mount().readOnly()).isTrue();
    assertThat(flags.mount().kernelOptions()).containsExactly("noexec");
  }

  @Test
  void namesAreWrittenBehindUnlessAnOptionPromisesMore() throws UserError {
    assertThat(parse().namesBehind()).isTrue();
    assertThat(parse("names=sync", "names=behind").namesBehind()).isTrue();
    for (String strict : List.of("names=sync", "handover", "sync", "dirsync", "writeback=off")) {
      assertThat(parse(strict).namesBehind()).as(strict).isFalse();
    }
    assertThat(parse("names=behind", "handover").namesBehind()).isTrue();
    assertThat(parse("handover", "names=behind", "names=sync").namesBehind()).isFalse();
    assertThatThrownBy(() -> parse("names=behind", "handover", "dirsync"))
        .hasMessage("dirsync needs names=sync: leave out names=behind");
  }

  /** mount(8) passes these options on. It has decided already who may mount. */
  @Test
  void optionsOfFstabAreTaken() throws UserError {
    String fstab =
        "defaults,default_permissions,rw,auto,noauto,nofail,_netdev,async,x-systemd.automount,comment=a"
            + ",,nodiratime,lazytime,norelatime,iversion,nomand,nousers,user=ann";
    assertThat(parse(fstab.split(",")).mount().kernelOptions()).isEmpty();
    assertThat(parse("user", "exec", "noatime").mount().kernelOptions())
        .containsExactly("noexec", "nosuid", "nodev", "exec", "noatime");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "cache=sometimes | unknown mount option \"cache=sometimes\"",
        "lease-idle=0    | lease-idle is \"0\", expected a duration",
        "lease-idle=-1   | lease-idle is \"-1\", expected a duration",
        "lease-idle=soon | lease-idle is \"soon\", expected a duration"
      })
  void whatIsNotUnderstoodIsRefused(String option, String because) {
    assertThatThrownBy(() -> parse(option))
        .isInstanceOf(UserError.class)
        .hasMessageContaining(because);
  }

  @Test
  void lineFromProcMountsIsTaken() throws UserError {
    String shown = "rw,nosuid,seclabel,user_id=0,group_id=0,default_permissions,allow_other";
    assertThat(parse(shown.split(",")).mount().kernelOptions()).containsExactly("nosuid");
  }

  @Test
  void oneMessageNamesAllUnknownOptionsAndThoseThatWork() {
    assertThatThrownBy(() -> parse("nfsvers=3", "hard", "actimeo=9", "tcp", "nosiud", "tcp"))
        .hasMessage(
            "unknown mount options \"nfsvers=3\", \"tcp\" (not needed), \"actimeo=9\" (use"
                + " cache=coherent, the default, or cache=loose), \"nosiud\" (see 'lockstep help"
                + " mount' for the known ones); these work: -o hard");
    assertThatThrownBy(() -> parse("nolock")).hasMessageEndingWith("; mount without options");
  }

  @Test
  void optionsThatWorkStayReadOnly() {
    assertThatThrownBy(() -> parse("read-only")).hasMessageEndingWith("these work: -o ro");
    assertThatThrownBy(() -> parse("read-only=off")).hasMessageEndingWith("without options");
  }

  @Test
  void sloppyIgnoresUnknownOptionsButNoProtection() throws UserError {
    assertThat(parse("retrans=2", "sloppy", "nodev", "context=a:b").mount().kernelOptions())
        .containsExactly("nodev", "context=a:b");
    assertThatThrownBy(() -> parse("sloppy", "nosymfollow"))
        .hasMessageContaining("mount -t lockstep");
  }

  @Test
  void lastOptionAboutAccessTimesCounts() throws UserError {
    assertThat(parse("defaults").mount().relatime()).isTrue();
    assertThat(parse("noatime", "relatime").mount().relatime()).isTrue();
    assertThat(parse("relatime", "noatime").mount().relatime()).isFalse();
  }
}
