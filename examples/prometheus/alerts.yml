# Example alert rules for Cordwood. They expect a scrape job named "cordwood". See docs/monitoring.md.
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

      - alert: CordwoodStorageErrors
        # The second part catches the first error, which creates the series.
        expr: |
          increase(kafka_network_requestmetrics_errors_total{error="KAFKA_STORAGE_ERROR"}[5m]) > 0
          or (kafka_network_requestmetrics_errors_total{error="KAFKA_STORAGE_ERROR"}
              unless kafka_network_requestmetrics_errors_total offset 5m)
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.request }} requests fail because a disk is full or has failed."

      - alert: CordwoodTopicProblems
        expr: cordwood_topic_problems > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.topic }} has partitions that are offline, loading, missing or corrupt."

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

      - alert: CordwoodSlowProduce
        expr: |
          histogram_quantile(0.99, rate(kafka_network_requestmetrics_totaltimems_bucket{request="Produce"}[5m])) > 500
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The 99th percentile of Produce latency is {{ $value | humanize }} ms."

      - alert: CordwoodFileDescriptorsLow
        expr: process_open_fds{job="cordwood"} / process_max_fds > 0.9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors."
