package io.lockstep.tools.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.storage.server.disk.DiskMaintenance;
import io.lockstep.tools.UserError;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class EntriesTest {
  private static final String GOOD =
      """
      data: /srv/storage
      masters: [127.0.0.1:20000, 127.0.0.1:20001]
      secret-file: /etc/secret
      """;

  @TempDir private Path directory;

  private StorageSettings read(String yaml) throws Exception {
    Path file = directory.resolve("storage.yaml");
    Files.writeString(file, yaml);
    return StorageSettings.from(YamlFile.read(file));
  }

  @Test
  void settingsComeFromTheFile() throws Exception {
    StorageSettings settings = read(GOOD + "machine: rack-1\nzone: east\nport: 20123\n");
    assertThat(settings.data()).isEqualTo(Path.of("/srv/storage"));
    assertThat(settings.masters()).containsExactly("127.0.0.1:20000", "127.0.0.1:20001");
    assertThat(settings.host()).isEqualTo("127.0.0.1");
    assertThat(settings.port()).isEqualTo(20123);
    assertThat(settings.machine()).isEqualTo("rack-1");
    assertThat(settings.zone()).isEqualTo("east");
    assertThat(settings.readyFile()).isNull();
    assertThat(settings.dbCacheBytes()).isEqualTo(16L << 20);
    assertThat(read(GOOD + "db-cache: 4GiB\n").dbCacheBytes()).isEqualTo(4L << 30);
  }

  @Test
  void flagsWinOverTheFile() throws Exception {
    Path file = directory.resolve("storage.yaml");
    Files.writeString(file, GOOD);
    StorageSettings settings =
        StorageSettings.from(
            YamlFile.read(file)
                .override("masters", "localhost:1,[::1]:2")
                .override("machine", null));
    assertThat(settings.masters()).isEqualTo(List.of("localhost:1", "[::1]:2"));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "prot: 1 | unknown key \"prot\" (known: address, class, data, db-cache, host, log-file, machine,"
            + " masters, metrics, name, port, quarantine-days, ready-file, scrub-days, scrub-mib,"
            + " secret-file, zone)",
        "port: 65536 | port is \"65536\", expected a whole number from 0 to 65535",
        "db-cache: 1MiB | db-cache is \"1MiB\"",
        "port: many | port is \"many\", expected a whole number from 0 to 65535",
        "port: 1.5 | port is \"1.5\", expected a whole number from 0 to 65535",
        "host: 'a b' | host is \"a b\", expected a host name or address",
        "machine: 'a b' | machine is \"a b\", expected up to 64 letters",
        "log-file: [a] | log-file is \"[a]\", expected a path",
      })
  void badValueIsRefusedByNameWithItsRange(String line, String complaint) {
    assertThatThrownBy(() -> read(GOOD + line + "\n"))
        .isInstanceOfSatisfying(UserError.class, e -> assertThat(e.exitCode()).isEqualTo(2))
        .hasMessageContaining("storage.yaml")
        .hasMessageContaining(complaint);
  }

  @ParameterizedTest
  @ValueSource(strings = {"data", "masters", "secret-file"})
  void missingKeyIsNamed(String key) {
    String without =
        GOOD.lines().filter(l -> !l.startsWith(key)).reduce("", (a, b) -> a + b + "\n");
    assertThatThrownBy(() -> read(without)).hasMessageContaining(key + " is missing, expected");
  }

  @ParameterizedTest
  @ValueSource(strings = {"here:", "here:0", "here:65536", "a b:1", "here:1:2"})
  void masterThatIsNoAddressIsRefused(String address) {
    assertThatThrownBy(() -> read(GOOD.replace("127.0.0.1:20001", "'" + address + "'")))
        .hasMessageContaining("masters is \"" + address + "\", expected HOST:PORT");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "data: [",
        "data: a\ndata: b",
        "- a\n- b",
        "just words",
        "a: b: c",
        "\t- x",
        "data: &a [[*a]]",
        "port: !!int x",
        "port: !!int [1]"
      })
  void malformedYamlIsOneLineOfMisuse(String yaml) {
    assertThatThrownBy(() -> read(yaml))
        .isInstanceOfSatisfying(UserError.class, e -> assertThat(e.exitCode()).isEqualTo(2))
        .hasMessageMatching(".*storage.yaml: (not YAML: |expected lines of KEY: VALUE, found ).*");
  }

  @Test
  void emptyFileMissesItsKeys() {
    assertThatThrownBy(() -> read("# data: /srv")).hasMessageContaining("data is missing");
    assertThatThrownBy(() -> read("")).hasMessageContaining("data is missing");
  }

  @Test
  void fileThatIsNotThereIsNamed() {
    assertThatThrownBy(() -> YamlFile.read(directory.resolve("none.yaml")))
        .hasMessageContaining("none.yaml: no such file");
  }

  @Test
  void numberAloneHasTheUnitInTheNameOfItsKey() throws Exception {
    assertThat(read(GOOD).upkeep()).isEqualTo(DiskMaintenance.DEFAULT);
    assertThat(read(GOOD + "scrub-days: 14\nscrub-mib: 1024\nquarantine-days: 2").upkeep())
        .isEqualTo(DiskMaintenance.of(14, 1024, 2))
        .isEqualTo(read(GOOD + "scrub-days: 2w\nscrub-mib: 1 GiB\nquarantine-days: 48h").upkeep());
  }

  @Test
  void portMayHaveQuotesAndHostBrackets() throws Exception {
    assertThat(read(GOOD + "port: '20123'\nhost: '[::1]'"))
        .isEqualTo(read(GOOD + "port: 20123\nhost: '::1'"));
  }

  @ParameterizedTest
  @CsvSource({
    "1_000, 1000",
    "010, 8",
    "08, 08",
    "0x10, 16",
    "12:30, 12:30",
    "2027-01-31, 2027-01-31",
    "~, none"
  })
  void plainValueMeansWhatItDidInEachRelease(String typed, String meant) throws Exception {
    Path file = Files.writeString(directory.resolve("plain.yaml"), "name: " + typed);

    assertThat(YamlFile.read(file).text("name", "none", Pattern.compile(".*"), ""))
        .isEqualTo(meant);
  }

  @Test
  void tildeIsTheHome() throws Exception {
    assertThat(read(GOOD.replace("/srv", "~")).data())
        .isEqualTo(HomePath.home().resolve("storage"));
    assertThatThrownBy(() -> read(GOOD.replace("/srv", "~ann")))
        .hasMessageContaining("give the whole path");
  }

  @Test
  void dataInADirectoryNamedTildeIsStillFound() throws Exception {
    Path stored = Files.createDirectories(directory.resolve("~/storage"));

    assertThat(HomePath.expand("~/storage", directory)).isEqualTo(stored);
  }

  @ParameterizedTest
  @ValueSource(strings = {"UTF-8", "UTF-16LE", "UTF-16BE"})
  void fileMayComeFromWindows(Charset charset) throws Exception {
    Path file =
        Files.write(
            directory.resolve("windows.yaml"),
            ("\ufeff" + GOOD.replace("\n", "\r\n")).getBytes(charset));

    assertThat(StorageSettings.from(YamlFile.read(file))).isEqualTo(read(GOOD));
  }

  @Test
  void endlessFileIsRefused() {
    assertThatThrownBy(() -> YamlFile.read(Path.of("/dev/zero")))
        .hasMessageContaining("larger than 1 MiB");
  }

  @Test
  void textFromAWebPageIsReadOrRefusedWithTheCause() throws Exception {
    assertThat(read(GOOD.replace(": ", ":\u00a0"))).isEqualTo(read(GOOD));
    assertThatThrownBy(() -> read("```yaml\n" + GOOD)).hasMessageContaining("character '`'");
  }
}
