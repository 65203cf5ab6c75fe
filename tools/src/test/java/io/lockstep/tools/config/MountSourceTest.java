package io.lockstep.tools.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.tools.UserError;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class MountSourceTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "photos                | []                     | photos | []     | lockstep:photos",
        "photos/a/b/           | []                     | photos | [a, b] | lockstep:photos/a/b/",
        "host1:/photos         | [host1:14240]          | photos | []     | host1:/photos",
        "host1,host2:77:/p/a   | [host1:14240, host2:77] | p     | [a]    | host1,host2:77:/p/a",
        "[fd00::1]:/photos     | [[fd00::1]:14240]      | photos | []     | [fd00::1]:/photos",
        "fd00::1:/photos       | [[fd00::1]:14240]      | photos | []     | fd00::1:/photos",
        "host1:photos          | [host1:14240]          | photos | []     | host1:photos",
        "[::1]:77:p/a:b        | [[::1]:77]             | p      | [a:b]  | [::1]:77:p/a:b",
        "h:/photos/a:/b        | [h:14240]              | photos | [a:, b] | h:/photos/a:/b",
      })
  void namesMastersVolumeAndDirectory(
      String text, String masters, String volume, String directory, String device)
      throws UserError {
    MountSource source = MountSource.parse(text);
    assertThat(source.masters()).hasToString(masters);
    assertThat(source.volume()).isEqualTo(volume);
    assertThat(source.directory()).hasToString(directory);
    assertThat(source.device()).isEqualTo(device);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "/", "host:/", ":/photos", "h1,:/photos", "photos/../music"})
  void refusesWhatNamesNoVolumeOrNoHost(String text) {
    assertThatThrownBy(() -> MountSource.parse(text)).isInstanceOf(UserError.class);
  }

  @Test
  void saysWhatItExpects() {
    assertThatThrownBy(() -> MountSource.parse("host:/"))
        .hasMessageContaining("expected VOLUME[/DIRECTORY] or HOST[,HOST]:/VOLUME[/DIRECTORY]");
  }
}
