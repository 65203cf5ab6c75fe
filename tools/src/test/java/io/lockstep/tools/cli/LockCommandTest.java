package io.lockstep.tools.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.tools.cli.output.Table;
import io.lockstep.tools.cli.output.WideOption;
import io.lockstep.tools.cli.views.LockViews.DirectoryLeaseView;
import io.lockstep.tools.cli.views.LockViews.ListView;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

class LockCommandTest {
  private static final DirectoryLeaseView DIRECTORY =
      new DirectoryLeaseView(1, "demo", "/a", "held", 1, 1, 0, 1, 0, "host", 1, "/m", "host:/m");

  /** One mount holds hundreds of them. They hid the locks. */
  @Test
  void leasesOnDirectoriesAreListedOnlyIfAskedFor() {
    assertThat(tables()).allMatch(Table::isEmpty);
    assertThat(tables("--wide")).anyMatch(table -> !table.isEmpty());
  }

  private static Stream<Table> tables(String... words) {
    WideOption wide = new WideOption();
    CommandLine.Model.CommandSpec command = CommandLine.Model.CommandSpec.create();
    command.addMixin("wide", CommandLine.Model.CommandSpec.forAnnotatedObject(wide));
    new CommandLine(command).parseArgs(words);
    ListView view = new ListView(List.of(), List.of(DIRECTORY), List.of(), Map.of());
    return Stream.of(LockCommand.tables(view, wide));
  }
}
