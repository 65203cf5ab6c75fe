package io.lockstep.metadata.history;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.TextFormat;
import io.lockstep.wire.message.Request;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ChangeTextTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          create_volume {name: "a" replicas: 3 request_id: 7 root {mode: 493}} | create volume a: replicas 3
          configure_volume {name: "a" options {quota_bytes: 1024 files_max: 0}} | set volume a: quota 1.0 KiB, files max unset
          retire_daemon {daemon: "id" retirement {gone: true}} | give up disk d1 as lost for good
          set_repair {after_ms: 600000 paused: false} | set repair: after 10 min, not paused
          create_snapshot {volume: "a" name: "x: y"} | create snapshot a 'x: y'
          configure_daemon {daemon: "id" stay: true} | set disk d1: drain cancelled
          schedule_snapshots {volume: "a" schedule {every_seconds: 60}} | unschedule snapshots a: every 60 s
          enrol {token: 5 secret: "id" name: "n" request: "private"} | enrol n
          """)
  void requestIsDescribedWithoutIdsAndSecrets(String request, String text) throws Exception {
    ChangeText words = new ChangeText(Map.of(ByteString.copyFromUtf8("id"), "d1"));
    assertThat(words.of(TextFormat.parse(request, Request.class)).getText()).isEqualTo(text);
  }
}
