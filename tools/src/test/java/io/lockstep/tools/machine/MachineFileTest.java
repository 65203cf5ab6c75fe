package io.lockstep.tools.machine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.tools.UserError;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class MachineFileTest {
  @ParameterizedTest
  @CsvSource({
    "[::1], 0--1, [::1]:7",
    "::1, 0--1, [::1]:7",
    "fd00::1, fd00--1, [fd00::1]:7",
    "a.b, a.b, a.b:7"
  })
  void addressGivesANameThatIsNoOption(String listen, String name, String master) throws UserError {
    MachineFile file = MachineFile.of(null, listen, 7);

    assertThat(file.name()).isEqualTo(name);
    assertThat(file.masterAddress()).isEqualTo(master);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "[::]", "[::1]:7", "10.0.0.1:7", "a,b"})
  void whatIsNotOneHostIsRefused(String listen) {
    assertThatThrownBy(() -> MachineFile.of(null, listen, 7)).hasMessageStartingWith("--listen is");
  }

  @Test
  void zoneIsKeptWhenTheMachineMoves(@TempDir Path top) throws Exception {
    Path file = top.resolve("machine.yaml");
    MachineFile plain = MachineFile.of("oak", "127.0.0.1", 1000);
    plain.write(file);
    assertThat(file).content().doesNotContain("zone");
    plain.inZone("007").movedTo("127.0.0.2").write(file);
    assertThat(MachineFile.read(file).zone()).isEqualTo("007");
  }

  @Test
  void fileWithoutAnAddressIsRefused(@TempDir Path directory) throws IOException {
    Path file = Files.writeString(directory.resolve("machine"), "name: a\nlisten:\n");

    assertThatThrownBy(() -> MachineFile.read(file)).hasMessageContaining("name and listen");
  }
}
