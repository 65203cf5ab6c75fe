# For `promtool test rules`. Each fault begins in minute 11: its alert is silent then, and fires when the fault has lasted.
rule_files: [alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="lockstep",instance="a"}', values: 1x10 0x30}
    alert_rule_test:
      - {alertname: LockstepProcessDown, eval_time: 11m}
      - alertname: LockstepProcessDown
        eval_time: 17m
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, instance: a}
            exp_annotations: {summary: "a does not answer"}
  - interval: 1m
    input_series:
      - {series: 'lockstep_healthy{instance="a"}', values: 1x10 0x30}
    alert_rule_test:
      - {alertname: LockstepProcessUnhealthy, eval_time: 11m}
      - alertname: LockstepProcessUnhealthy
        eval_time: 17m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: "a waits or is stuck"}
  - interval: 1m
    input_series:
      - {series: 'lockstep_master_leads{instance="a"}', values: 1x10 stale}
      - {series: 'lockstep_master_leads{instance="b"}', values: 0x40}
    alert_rule_test:
      - {alertname: LockstepNoLeader, eval_time: 11m}
      - alertname: LockstepNoLeader
        eval_time: 17m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: "No master leads"}
  - interval: 1m
    input_series:
      - {series: 'lockstep_storage_alive{storage="oak"}', values: 1x10 0x30}
    alert_rule_test:
      - {alertname: LockstepDiskAway, eval_time: 11m}
      - alertname: LockstepDiskAway
        eval_time: 17m
        exp_alerts:
          - exp_labels: {severity: warning, storage: oak}
            exp_annotations: {summary: "The master does not hear oak"}
  - interval: 1m
    input_series:
      - {series: 'lockstep_storage_slow{storage="oak"}', values: 0x10 1x30}
      - {series: 'lockstep_storage_slow{storage="elm"}', values: 0x40}
      - {series: 'lockstep_storage_flush_seconds{storage="oak"}', values: 0.5x40}
      - {series: 'lockstep_storage_flush_seconds{storage="elm"}', values: 0.002x40}
    alert_rule_test:
      - {alertname: LockstepDiskSlow, eval_time: 11m}
      - alertname: LockstepDiskSlow
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, storage: oak}
            exp_annotations: {summary: "The disk of oak takes 500ms for a flush, and the others take 2ms"}
  - interval: 1m
    input_series:
      - {series: 'lockstep_replicas{volume="v",set="1"}', values: 3x40}
      - {series: 'lockstep_replicas_in_step{volume="v",set="1"}', values: 3x10 2x30}
    alert_rule_test:
      - {alertname: LockstepVolumeDegraded, eval_time: 11m}
      - alertname: LockstepVolumeDegraded
        eval_time: 17m
        exp_alerts:
          - exp_labels: {severity: warning, volume: v}
            exp_annotations: {summary: "Volume v is missing replicas"}
  - interval: 1m
    input_series:
      - {series: 'lockstep_replicas{volume="v",set="1"}', values: 3x40}
      - {series: 'lockstep_replicas_in_step{volume="v",set="1"}', values: 2x10 1x30}
    alert_rule_test:
      - {alertname: LockstepVolumeEndangered, eval_time: 11m}
      - alertname: LockstepVolumeEndangered
        eval_time: 17m
        exp_alerts:
          - exp_labels: {severity: critical, volume: v}
            exp_annotations: {summary: "Volume v has half of its replicas or fewer"}
  - interval: 1m
    input_series:
      - {series: 'lockstep_replica_lost_blocks{instance="a",set="1"}', values: 0x10 1x30}
    alert_rule_test:
      - {alertname: LockstepBlocksLost, eval_time: 11m}
      - alertname: LockstepBlocksLost
        eval_time: 17m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations: {summary: "a has damage that no replica could repair"}
  - interval: 1m
    input_series:
      - {series: 'lockstep_disk_capacity_bytes{instance="a"}', values: 100x40}
      - {series: 'lockstep_disk_free_bytes{instance="a"}', values: 11x10 9x30}
    alert_rule_test:
      - {alertname: LockstepDiskNearlyFull, eval_time: 11m}
      - alertname: LockstepDiskNearlyFull
        eval_time: 17m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: "The disk of a is over 90 % full"}
  - interval: 1m
    input_series:
      - {series: 'lockstep_backup_failed{volume="v"}', values: 0x40}
      - {series: 'lockstep_backup_overdue{volume="v"}', values: 0x10 1x30}
    alert_rule_test:
      - {alertname: LockstepBackupMissing, eval_time: 11m}
      - alertname: LockstepBackupMissing
        eval_time: 17m
        exp_alerts:
          - exp_labels: {severity: warning, volume: v}
            exp_annotations: {summary: "A backup of volume v has failed or is overdue"}
  - interval: 1m
    input_series:
      - {series: 'lockstep_metadata_backup_overdue', values: 0x10 1x30}
    alert_rule_test:
      - {alertname: LockstepMetadataBackupOverdue, eval_time: 10m}
      - alertname: LockstepMetadataBackupOverdue
        eval_time: 13m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: {summary: "The automatic metadata backup is overdue"}
  - interval: 1m
    input_series:
      - {series: 'lockstep_mirror_lag_seconds{volume="v"}', values: 0+60x30}
      - {series: 'lockstep_mirror_late{volume="v"}', values: 0x15 1x14}
      - {series: 'lockstep_mirror_differs{volume="v"}', values: 0x15 1x14}
    alert_rule_test:
      - {alertname: LockstepMirrorLate, eval_time: 15m}
      - {alertname: LockstepMirrorDiffers, eval_time: 15m}
      - alertname: LockstepMirrorLate
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, volume: v}
            exp_annotations: {summary: "A mirror of volume v lags by 20m 0s; lockstep doctor names the cause"}
      - alertname: LockstepMirrorDiffers
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical, volume: v}
            exp_annotations: {summary: "The mirror v differs from its source"}
