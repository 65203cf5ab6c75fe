package io.lockstep.tools.verify;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TrainingSweepTest {
  @Test
  void killedTrainingLeavesNoRecordedProcessAndNoDirectory(@TempDir Path top) throws Exception {
    String said =
        new SourcedScript("sweep.sh", top)
            .run(
                """
                run=$top/train/machine-1/.lockstep/quickstart/run
                mkdir -p "$run"
                sleep 60 &
                daemon=$!
                start=$(cut -d ' ' -f 22 "/proc/$daemon/stat")
                echo "process $daemon $start $(</proc/sys/kernel/random/boot_id) master" >"$run/records"
                (sweep_training_at_end "$top/train"; echo $! >sweeper; kill -KILL $BASHPID) || true
                wait "$daemon" || echo "daemon: $?"
                while [[ -d train ]] && kill -0 "$(<sweeper)"; do sleep 0.01; done
                """);
    assertThat(said).contains("daemon: 137");
    assertThat(top.resolve("train")).doesNotExist();
  }
}
