# Example alert rules for Cordwood. They expect a scrape job named "cordwood". See docs/reference/monitoring.md.
groups:
  - name: cordwood
    rules:
      - alert: CordwoodDown
        expr: up{job="cordwood"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is down or still starting."

      - alert: CordwoodLogDirectoryOffline
        expr: cordwood_log_directory_offline == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.directory }} has failed. Repair the disk and restart the broker."

      - alert: CordwoodDiskFullSoon
        expr: cordwood_log_directory_time_until_full_seconds < 4 * 3600
        for: 20m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.directory }} will be full in {{ $value | humanizeDuration }}."

      - alert: CordwoodDiskUsageHigh
        expr: cordwood_log_directory_used_ratio > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.directory }} uses {{ $value | humanizePercentage }} of its {{ $labels.resource }}."

      - alert: CordwoodDiskBusy
        expr: avg_over_time(cordwood_log_directory_device_busy_ratio[5m]) > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.device }}, under {{ $labels.directory }}, is {{ $value | humanizePercentage }} busy."

      - alert: CordwoodStorageErrors
        expr: increase(kafka_network_requestmetrics_errors_total{error="KAFKA_STORAGE_ERROR"}[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.request }} requests fail because a disk is full or has failed."

      - alert: CordwoodTopicProblems
        expr: cordwood_topic_problems > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.topic }} has partitions that are offline, loading, missing or corrupt."

      - alert: CordwoodOfflinePartitions
        expr: max by (job) (kafka_controller_kafkacontroller_offlinepartitionscount) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions have no leader. Start the brokers that hold their replicas."

      - alert: CordwoodUnderMinIsr
        expr: kafka_server_replicamanager_underminisrpartitioncount > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions on {{ $labels.instance }} reject writes with acks=all."

      - alert: CordwoodUnderReplicated
        expr: kafka_server_replicamanager_underreplicatedpartitions > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions on {{ $labels.instance }} have a replica that is not in sync."

      - alert: CordwoodIsrFlapping
        expr: changes(kafka_server_replicamanager_isrshrinks_total[30m]) > 5
        labels: {severity: warning}
        annotations:
          summary: "Followers of {{ $labels.instance }} keep falling out of sync. Check their disks and the network."

      - alert: CordwoodFollowerFailed
        expr: kafka_server_replicafetchermanager_failedpartitionscount > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot replicate {{ $value }} partitions. Check the broker's log."

      - alert: CordwoodReplicaNeedsOperator
        expr: cordwood_replicas{state=~"needs_operator|corrupt"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} replicas on {{ $labels.instance }} cannot be repaired from others. Check its log."

      - alert: CordwoodRepairStuck
        # The sum keeps the alert pending while a replica changes between these states.
        expr: sum without (state) (cordwood_replicas{state=~"repairing|waiting|catching_up"}) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} replicas on {{ $labels.instance }} are not intact yet. See the Cluster page."

      - alert: CordwoodReplicaDiskFull
        expr: cordwood_replicas{state="disk_full"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} replicas on {{ $labels.instance }} cannot append because their disk is full."

      - alert: CordwoodRecordsLost
        # The second part catches what happened before the first scrape.
        expr: |
          increase(cordwood_replica_losses_total[1h]) > 0
          or (cordwood_replica_losses_total > 0 and cordwood_uptime_seconds < 3600)
        labels: {severity: critical}
        annotations:
          summary: "A repair on {{ $labels.instance }} gave up records that no replica could supply. Check its log."

      - alert: CordwoodReplicaRepaired
        expr: |
          increase(cordwood_replica_repairs_total[1h]) > 0
          or (cordwood_replica_repairs_total > 0 and cordwood_uptime_seconds < 3600)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} repaired a replica. Check its disk, unless it crashed or was restored."

      - alert: CordwoodScrubOverdue
        expr: |
          time() - cordwood_scrub_last_pass_timestamp_seconds > 30 * 86400
          and cordwood_uptime_seconds > 30 * 86400 and cordwood_scrub_limit_bytes_per_second > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has finished no scrub for 30 days. Raise cordwood.scrub.bytes.per.second."

      - alert: CordwoodRemoteCopyLag
        expr: cordwood_remote_copy_lag_seconds > 900
        labels: {severity: warning}
        annotations:
          summary: "Uploads on {{ $labels.instance }} are stuck, so its disk is filling up. Check its log."

      - alert: CordwoodRemoteMetadataUnavailable
        expr: cordwood_remote_partitions_without_catalog > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} tiered replicas on {{ $labels.instance }} cannot use __remote_log_metadata."

      - alert: CordwoodControllerUnreachable
        expr: cordwood_controller_reachable == 0 or cordwood_broker_fenced == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot reach the active controller, or has been fenced by it."

      - alert: CordwoodCoordinatorFailed
        expr: cordwood_coordinator_partitions{state="failed"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The {{ $labels.coordinator }} coordinator has failed partitions. Check the broker's log."

      - alert: CordwoodHangingTransaction
        expr: kafka_server_replicamanager_partitionswithlatetransactionscount > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A transaction blocks read_committed consumers. Open the inspector's Transactions page."

      - alert: CordwoodGroupAboutToLoseRecords
        # The sum keeps the alert firing while the group moves to another coordinator.
        expr: sum by (job, group, topic) (cordwood_group_lag_expiring) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} records of {{ $labels.topic }} will expire soon, unread by {{ $labels.group }}."

      - alert: CordwoodGroupLostRecords
        expr: sum by (job, group, topic) (cordwood_group_lag_deleted) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} records of {{ $labels.topic }} were deleted before {{ $labels.group }} read them."

      - alert: CordwoodSlowProduce
        expr: |
          histogram_quantile(0.99, rate(kafka_network_requestmetrics_totaltimems_bucket{request="Produce"}[5m])) > 500
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The 99th percentile of Produce latency is {{ $value | humanize }} ms."

      - alert: CordwoodMemoryLow
        # Sessions are a cache, which is allowed to fill up.
        expr: avg_over_time(cordwood_memory_used_bytes{use!="sessions"}[5m]) / cordwood_memory_limit_bytes > 0.9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has little memory left for {{ $labels.use }}, so clients may have to wait."

      - alert: CordwoodFileDescriptorsLow
        expr: process_open_fds{job="cordwood"} / process_max_fds > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors."
