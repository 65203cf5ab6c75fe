package io.lockstep.console.http;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.URI;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AccessTest {
  private final List<String> links = new ArrayList<>();
  private final Access access =
      new Access(URI.create("https://ops.example/lockstep/"), false, links::add);

  @ParameterizedTest
  @CsvSource({
    "127.0.0.1:14230, '', true",
    "localhost:9000, http://localhost:9000, true",
    "[::1]:9000, '', true",
    "127.0.0.1:14230, https://ops.example, true",
    "ops.example, https://ops.example, true",
    "127.0.0.1:14230, http://127.0.0.1:9000, false",
    "127.0.0.1:14230, null, false",
    "ops.example, https://other.example, false",
    "other.example:14230, '', false",
    "127.0.0.1.other.example, '', false",
    "'', '', false"
  })
  void otherSitesGetNothing(String host, String origin, boolean own) {
    assertThat(access.isOwnSite(host, origin)).isEqualTo(own);
  }

  private String key(int index) {
    return "Bearer " + links.get(index).split("#key=")[1];
  }

  @Test
  void keyWorksOnceAndIsNoToken() {
    assertThat(access.admits(key(0))).isFalse();
    assertThat(access.admits("Bearer " + access.redeem(key(0)).orElseThrow())).isTrue();
    assertThat(access.redeem(key(0))).isEmpty();
    assertThat(access.redeem(key(1))).isPresent();
  }
}
