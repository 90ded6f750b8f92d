#!/usr/bin/env bash
# Builds the benchmarks and runs them beside Apache Kafka:
#   bench/run.sh [append|lookup|open|recover|compact|retention|find|start|flush ...] (all by default).
#   bench/run.sh broker [STEP...] [OPTIONS]  one broker over the network, beside Kafka, kfake and a bare server
#   bench/run.sh metadata [OPTIONS]          metadata changes as the metadata grows, and a failover
#   bench/run.sh offline|console [OPTIONS]   the commands: tools on files; the console producer and consumer
#   bench/run.sh decode [OPTIONS]            find with a field filter on Avro, beside a Java consumer
#   bench/run.sh inspector [OPTIONS]         the inspector: how long it takes to show much, and what it costs the broker
#   bench/run.sh coordinators [OPTIONS]      transactions and offset commits, over the network
#   bench/run.sh replication [OPTIONS]       three brokers: acks=all, follower catch-up and restarts
#   bench/run.sh healing [OPTIONS]           the cost of the scrubber, and the bytes that a repair transfers
#   bench/run.sh tiered [STEP...] [OPTIONS]  uploads, remote reads and lookups of tiered storage
#   bench/run.sh security [OPTIONS]          the cost of ACLs, over the network
#   bench/run.sh fixture [OPTIONS]           starting and stopping a broker from Python
#   bench/run.sh junit [OPTIONS]             starting and stopping a broker from JUnit, beside Spring's embedded Kafka
# CORDWOOD_KAFKA_LIBS names the folder of Apache Kafka's jars, and CORDWOOD_AVRO_LIBS that of Apache Avro's.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/.."
cmake --preset bench >/dev/null
case ${1:-} in
  broker)
    ninja -C build/bench cordwood bench/broker/all >/dev/null
    CORDWOOD_BINARY=build/bench/cordwood PYTHONPATH=bench exec python3 -m broker "${@:2}"
    ;;
  offline | console)
    ninja -C build/bench cordwood >/dev/null
    CORDWOOD_BINARY=build/bench/cordwood exec python3 "bench/$1_tools.py" "${@:2}"
    ;;
  coordinators)
    ninja -C build/bench cordwood bench/coordinator_load >/dev/null
    CORDWOOD_BINARY=build/bench/cordwood exec python3 bench/coordinators.py "${@:2}"
    ;;
  healing)
    ninja -C build/bench cordwood bench/broker_load >/dev/null
    CORDWOOD_BINARY=build/bench/cordwood exec python3 bench/healing.py "${@:2}"
    ;;
  tiered)
    ninja -C build/bench cordwood bench/broker_load bench/remote_lookup_bench >/dev/null
    CORDWOOD_BINARY=build/bench/cordwood exec tests/with_clients.sh bench/tiered_storage.py "${@:2}"
    ;;
  replication | security)
    ninja -C build/bench cordwood "bench/$1_load" >/dev/null
    CORDWOOD_BINARY=build/bench/cordwood exec python3 "bench/$1.py" "${@:2}"
    ;;
  inspector | fixture | junit | sizing | metadata | decode)
    ninja -C build/bench cordwood >/dev/null
    CORDWOOD_BINARY=build/bench/cordwood exec python3 "bench/$1.py" "${@:2}"
    ;;
esac
ninja -C build/bench cordwood bench/make_batches bench/append_bench bench/lookup_bench bench/open_bench bench/compaction_bench \
  bench/retention_bench bench/recovery_bench bench/find_bench \
  bench/first_round_trip bench/flush_bench >/dev/null
exec python3 bench/run.py "$@"
