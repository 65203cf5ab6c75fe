# Alert rules for one cluster, whose processes are scraped as the job "lockstep". For each alert, `lockstep doctor` names the next step.
groups:
  - name: lockstep
    rules:
      - alert: LockstepProcessDown
        expr: up{job="lockstep"} == 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} does not answer"}
      - alert: LockstepProcessUnhealthy
        expr: lockstep_healthy == 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} waits or is stuck"}
      - alert: LockstepNoLeader
        expr: absent(lockstep_master_leads == 1)
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "No master leads"}
      - alert: LockstepDiskAway
        expr: max by (storage) (lockstep_storage_alive) == 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The master does not hear {{ $labels.storage }}"}
      - alert: LockstepDiskSlow
        expr: max by (storage) (lockstep_storage_flush_seconds and lockstep_storage_slow == 1)
        for: 10s
        labels: {severity: warning}
        annotations:
          summary: >-
            The disk of {{ $labels.storage }} takes {{ $value | humanizeDuration }} for a flush
            {{- range query "quantile(0.5, lockstep_storage_flush_seconds > 0 and lockstep_storage_slow == 0)" -}}
            , and the others take {{ .Value | humanizeDuration }}{{ end }}
      - alert: LockstepVolumeDegraded
        expr: count by (volume) (lockstep_replicas_in_step < lockstep_replicas)
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "Volume {{ $labels.volume }} is missing replicas"}
      - alert: LockstepVolumeEndangered
        expr: count by (volume) (2 * lockstep_replicas_in_step <= lockstep_replicas)
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "Volume {{ $labels.volume }} has half of its replicas or fewer"}
      - alert: LockstepBlocksLost
        expr: sum by (instance) (lockstep_replica_lost_blocks) > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} has damage that no replica could repair"}
      - alert: LockstepDiskNearlyFull
        expr: lockstep_disk_free_bytes / lockstep_disk_capacity_bytes < 0.1
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The disk of {{ $labels.instance }} is over 90 % full"}
      - alert: LockstepBackupMissing
        expr: count by (volume) (lockstep_backup_failed == 1 or lockstep_backup_overdue == 1)
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "A backup of volume {{ $labels.volume }} has failed or is overdue"}
      - alert: LockstepMetadataBackupOverdue
        expr: max(lockstep_metadata_backup_overdue) == 1
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "The automatic metadata backup is overdue"}
      - alert: LockstepMirrorLate
        expr: max by (volume) (lockstep_mirror_lag_seconds and lockstep_mirror_late == 1)
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "A mirror of volume {{ $labels.volume }} lags by {{ $value | humanizeDuration }}; lockstep doctor names the cause"}
      - alert: LockstepMirrorDiffers
        expr: max by (volume) (lockstep_mirror_differs) == 1
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "The mirror {{ $labels.volume }} differs from its source"}
