package io.lockstep.tools.cli.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.metadata.catalogue.EventTable;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MasterNode;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.cluster.Variants;
import io.lockstep.simulation.run.Run;
import io.lockstep.simulation.sick.SickMachine;
import io.lockstep.simulation.sick.Sickness;
import io.lockstep.simulation.world.Chance;
import io.lockstep.wire.message.EventRow;
import io.lockstep.wire.message.ListEvents;
import io.lockstep.wire.message.ListEventsReply;
import java.util.List;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What doctor and the history say in each second while one simulated machine is sick. */
@Tag("long")
class SickDiagnosisTest {
  @ParameterizedTest
  @CsvSource({"SLOW_DISK, is slow, disk-slow", "NO_LARGE_FRAMES, MTU, disk-lost"})
  void onlyTheSickDaemonIsNamed(Sickness sickness, String words, String event) {
    Chance chance =
        LongStream.iterate(1, seed -> seed + 1)
            .mapToObj(Chance::new)
            .filter(each -> Sickness.of(each) == sickness)
            .findFirst()
            .orElseThrow();
    Variants variants = Variants.production();
    try (Cluster cluster = new Cluster(chance.seed(), 3, 3, 3, variants)) {
      cluster.storages().forEach(node -> node.nameMachine(node.host().name()));
      Stream.concat(
              cluster.storages().stream().map(StorageNode::host),
              cluster.masters().nodes().stream().map(MasterNode::host))
          .forEach(host -> host.jumpWall(cluster.people().wallTimeNs() - host.wallTimeNs()));
      Run run = new Run(cluster, variants, chance, 3);
      SickMachine machine = new SickMachine(run);
      run.parts().add(machine);
      run.play(1);
      String sick = machine.sickDaemon().host().name();
      assertThat(machine.statuses())
          .flatMap(status -> Diagnosis.cluster(status, List.of(), ""))
          .allMatch(finding -> finding.about().endsWith(sick))
          .anyMatch(finding -> finding.lines().toString().contains(words));
      ListEventsReply history =
          cluster
              .masters()
              .read(state -> EventTable.list(state, ListEvents.getDefaultInstance(), 0));
      assertThat(history.getEventsList())
          .filteredOn(row -> row.getKind().equals(event))
          .map(EventRow::getAbout)
          .containsExactly(sick);
    }
  }
}
