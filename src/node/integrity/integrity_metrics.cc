#include "node/integrity/integrity_metrics.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config.h"
#include "broker/integrity/integrity_report.h"
#include "node/metrics.h"

namespace cordwood::node {
namespace {

std::string labels_of_replica(const broker::ReplicaReport& replica) {
  const TopicPartition& name = replica.partition;
  return fmt::format(R"(topic="{}",partition="{}")", metrics::escape_label(name.topic), name.partition);
}

// 0 stands for never.
std::int64_t unix_seconds_of(TimestampMs time) {
  return time == kNoTimestamp ? 0 : time.value / 1000;
}

void write_replica_states(metrics::TextWriter& text, std::span<const broker::ReplicaReport> replicas) {
  text.family("cordwood_replicas", "gauge", "Replicas on this broker, by state.");
  for (const broker::IntegrityState state : broker::kIntegrityStates) {
    const auto count = std::ranges::count(replicas, state, &broker::ReplicaReport::state);
    text.sample(fmt::format(R"(state="{}")", to_string(state)), count);
  }
  text.family("cordwood_replica_state", "gauge", "1 for each replica that is not intact. The label holds its state.");
  std::size_t series = 0;
  for (const broker::ReplicaReport& replica : replicas) {
    if (replica.state == broker::IntegrityState::intact || ++series > kMostSeries) continue;
    text.sample(fmt::format(R"({},state="{}")", labels_of_replica(replica), to_string(replica.state)), 1);
  }
  text.family("cordwood_replica_last_scrub_timestamp_seconds", "gauge",
              "When the scrubber last finished the replica, or 0.");
  for (const broker::ReplicaReport& replica : replicas.first(std::min(replicas.size(), kMostSeries))) {
    text.sample(labels_of_replica(replica), unix_seconds_of(replica.scrubbed_at.value_or(kNoTimestamp)));
  }
}

}  // namespace

void write_integrity_metrics(metrics::TextWriter& text, const broker::View& view) {
  const broker::IntegrityReport report(view);
  write_replica_states(text, report.all());

  const auto write = [&](std::string_view name, std::string_view type, std::string_view help, auto value) {
    text.family(name, type, help);
    text.sample("", value);
  };
  const broker::RepairStatus& repairs = report.repairs();
  write("cordwood_replica_faults_total", "counter", "Times that a replica was found corrupt or possibly incomplete.",
        repairs.faults);
  write("cordwood_replica_repairs_total", "counter", "Repairs that lost no committed record.", repairs.repairs);
  write("cordwood_replica_losses_total", "counter", "Repairs that gave up records which no replica could supply.",
        repairs.losses);
  write("cordwood_replica_repair_bytes_total", "counter", "Bytes that repairs copied from other replicas.",
        repairs.copied_bytes);

  const storage::ScrubStatus& scrubbing = report.scrubbing();
  write("cordwood_scrub_limit_bytes_per_second", "gauge", "The scrubber's rate limit, or 0 if it is off.",
        view.config().scrub_bytes_per_second.value);
  write("cordwood_scrub_bytes_total", "counter", "Bytes that the scrubber has verified.", scrubbing.bytes);
  write("cordwood_scrub_faults_total", "counter", "Corrupt segments that the scrubber has found.", scrubbing.faults);
  write("cordwood_scrub_passes_total", "counter", "Passes over all logs that the scrubber has finished.",
        scrubbing.passes);
  write("cordwood_scrub_last_pass_timestamp_seconds", "gauge", "When the scrubber last finished a pass, or 0.",
        unix_seconds_of(scrubbing.last_pass_ended));
}

}  // namespace cordwood::node
