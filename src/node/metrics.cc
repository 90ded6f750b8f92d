#include "node/metrics.h"

#include <fmt/format.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <map>
#include <optional>
#include <vector>

#include "base/metrics/registry.h"
#include "base/metrics/text_writer.h"
#include "base/text/strings.h"
#include "broker/replication/partition_table.h"
#include "node/coordinator_metrics.h"
#include "node/integrity/integrity_metrics.h"
#include "node/monitoring/group_lag.h"
#include "node/monitoring/proc_file.h"
#include "node/replication_metrics.h"
#include "node/storage_metrics.h"

namespace cordwood::node {
namespace {

using broker::TopicTotals;
using metrics::escape_label;
using metrics::TextWriter;

// What /proc/self/stat says. Absent elsewhere.
struct ProcessStat {
  double cpu_seconds = 0;
  std::int64_t virtual_bytes = 0;
  std::int64_t resident_bytes = 0;
};

std::optional<ProcessStat> read_process_stat(io::FileSystem& files) {
  const std::optional<std::string> content = read_proc_file(files, "/proc/self/stat");
  if (!content) return {};
  std::string_view text = *content;
  // The program's name may hold anything, brackets too.
  const std::size_t name_end = text.rfind(')');
  if (name_end == std::string_view::npos) return {};
  text.remove_prefix(name_end + 1);
  std::vector<std::int64_t> fields;  // from the third one on
  while (!text.empty()) {
    const std::size_t begin = text.find_first_not_of(" \n");
    if (begin == std::string_view::npos) break;
    text.remove_prefix(begin);
    const std::size_t end = std::min(text.find_first_of(" \n"), text.size());
    std::int64_t number = 0;
    std::from_chars(text.data(), text.data() + end, number);  // the state is a letter, and stays 0
    fields.push_back(number);
    text.remove_prefix(end);
  }
  if (fields.size() < 22) return {};
  const auto ticks = static_cast<double>(::sysconf(_SC_CLK_TCK));
  return ProcessStat{static_cast<double>(fields[11] + fields[12]) / ticks, fields[20], fields[21] * ::sysconf(_SC_PAGESIZE)};
}

void add_process(TextWriter& text, io::FileSystem& files) {
  if (const auto stat = read_process_stat(files)) {
    text.family("process_cpu_seconds_total", "counter", "CPU time of this process, in seconds.");
    text.sample("", stat->cpu_seconds);
    text.family("process_virtual_memory_bytes", "gauge", "Virtual memory, in bytes.");
    text.sample("", stat->virtual_bytes);
    text.family("process_resident_memory_bytes", "gauge", "Resident memory, in bytes.");
    text.sample("", stat->resident_bytes);
  }
  if (const auto open = files.list("/proc/self/fd")) {
    text.family("process_open_fds", "gauge", "Open file descriptors.");
    text.sample("", open->size());
  }
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) == 0) {
    text.family("process_max_fds", "gauge", "Limit on open file descriptors.");
    text.sample("", limit.rlim_cur);
  }
}

// Kafka reads the same two lines. They only grow, but the JMX exporter calls them gauges.
void add_disk_traffic(TextWriter& text, io::FileSystem& files) {
  const std::string content = read_proc_file(files, "/proc/self/io").value_or("");
  const auto gauge = [&](std::string_view name, std::string_view help, std::string_view key) {
    text.family(name, "gauge", help);
    for (const std::string_view line : split_at(content, '\n')) {
      if (line.starts_with(key)) text.sample("", line.substr(key.size()));
    }
  };
  gauge("kafka_server_kafkaserver_linux_disk_read_bytes", "Bytes that this process has read from disks.", "read_bytes: ");
  gauge("kafka_server_kafkaserver_linux_disk_write_bytes", "Bytes that this process has written to disks.", "write_bytes: ");
}

struct PartitionNumbers {
  TopicPartition name;
  std::string labels;
  std::shared_ptr<storage::PartitionLog> log;
};

template <class Number>
void add_of_partitions(TextWriter& text, const std::vector<PartitionNumbers>& partitions, std::string_view name, std::string_view help,
                       Number number) {
  text.family(name, "gauge", help);
  for (const PartitionNumbers& partition : partitions) text.sample(partition.labels, number(partition));
}

// Returns the number of partitions that have no series.
std::size_t add_broker(TextWriter& text, const broker::View& view) {
  const auto all = view.partitions();
  std::vector<PartitionNumbers> partitions;
  partitions.reserve(all.size());
  for (const auto& partition : all) partitions.push_back({partition->name(), {}, partition->log()});
  const auto directories = view.directories();
  text.family("kafka_log_logmanager_offlinelogdirectorycount", "gauge", "Log directories that have failed.");
  text.sample("", std::ranges::count_if(directories, [](const auto& one) { return one.offline.has_value(); }));
  text.family("kafka_coordinator_group_groupmetadatamanager_numgroups", "gauge", "Groups of all types.");
  text.sample("", view.group_count());

  std::ranges::sort(partitions, {}, &PartitionNumbers::name);
  const std::size_t left_out = partitions.size() > kMostSeries ? partitions.size() - kMostSeries : 0;
  if (left_out > 0) partitions.resize(kMostSeries);
  for (PartitionNumbers& partition : partitions) {
    partition.labels = fmt::format("topic=\"{}\",partition=\"{}\"", escape_label(partition.name.topic), partition.name.partition);
  }
  add_of_partitions(text, partitions, "kafka_log_log_size", "Size of the partition's log segments, in bytes.",
                    [](const PartitionNumbers& one) { return one.log->size().value; });
  add_of_partitions(text, partitions, "kafka_log_log_logstartoffset", "First offset that consumers can read.",
                    [](const PartitionNumbers& one) { return one.log->log_start_offset().value; });
  add_of_partitions(text, partitions, "kafka_log_log_logendoffset", "Offset that the next record will get.",
                    [](const PartitionNumbers& one) { return one.log->log_end_offset().value; });
  // segments() would read the largest timestamp of every segment from the disk.
  add_of_partitions(text, partitions, "kafka_log_log_numlogsegments", "Segments in the partition's log.",
                    [](const PartitionNumbers& one) { return one.log->segment_list()->size(); });
  return left_out;
}

using LabelledTopics = std::vector<std::pair<std::string, const TopicTotals*>>;

void add_traffic(TextWriter& text, const LabelledTopics& topics, const broker::TrafficTotals& traffic) {
  using Traffic = broker::Partition::Traffic;
  const auto counter = [&](std::string_view name, std::string_view help, std::uint64_t Traffic::* number) {
    text.family(fmt::format("kafka_server_brokertopicmetrics_{}_total", name), "counter", help);
    text.sample("", traffic.all.*number);
    for (const auto& [labels, facts] : topics) {
      const auto found = traffic.by_topic.find(facts->topic_id.value_or(Uuid()));
      text.sample(labels, found == traffic.by_topic.end() ? 0 : found->second.*number);
    }
  };
  counter("messagesin", "Records received from producers.", &Traffic::records_in);
  counter("bytesin", "Bytes of record batches received from producers.", &Traffic::bytes_in);
  counter("bytesout", "Bytes of record batches sent to consumers.", &Traffic::bytes_out);
  counter("totalproducerequests", "Produce requests. Each partition of a request counts.", &Traffic::produce_requests);
  counter("failedproducerequests", "Those that failed with an unexpected error.", &Traffic::failed_produce_requests);
  counter("totalfetchrequests", "Fetch requests. Each partition that is read counts.", &Traffic::fetch_requests);
  counter("failedfetchrequests", "Those that failed with an unexpected error.", &Traffic::failed_fetch_requests);
}

// Returns the number of topics that have no series. `traffic` is null without a running broker.
std::size_t add_topics(TextWriter& text, std::span<const TopicTotals> topics, const broker::TrafficTotals* traffic) {
  LabelledTopics shown;
  const std::vector<TopicTotals> largest = largest_topics(topics);
  for (const TopicTotals& facts : topics) {
    const bool has_series = shown.size() < kMostSeries || std::ranges::find(largest, facts.name, &TopicTotals::name) != largest.end();
    if (has_series) shown.emplace_back(fmt::format("topic=\"{}\"", escape_label(facts.name)), &facts);
  }
  if (traffic != nullptr) add_traffic(text, shown, *traffic);
  const auto gauge = [&](std::string_view name, std::string_view help, std::int64_t TopicTotals::* number) {
    text.family(name, "gauge", help);
    for (const auto& [labels, facts] : shown) text.sample(labels, facts->*number);
  };
  gauge("cordwood_topic_size_bytes", "Size of the topic's log segments.", &TopicTotals::size_bytes);
  gauge("cordwood_topic_records", "Log end offset minus log start offset, summed over the topic's partitions.", &TopicTotals::records);
  gauge("cordwood_topic_partitions", "Partitions of the topic.", &TopicTotals::partitions);
  gauge("cordwood_topic_problems", "Partitions that are offline, loading, missing or corrupt.", &TopicTotals::problems);
  return topics.size() - shown.size();
}

void add_build_info(TextWriter& text, std::string_view version) {
  text.family("cordwood_build_info", "gauge", "Always 1. The label holds the version of Cordwood.");
  text.sample(fmt::format("version=\"{}\"", escape_label(version)), 1);
}

std::vector<DirectoryUsage> usages_without_growth(std::span<const broker::DirectoryTotals> directories) {
  std::vector<DirectoryUsage> usages;
  for (const broker::DirectoryTotals& totals : directories) usages.push_back(directory_usage(totals));
  return usages;
}

void start_left_out_family(TextWriter& text) {
  text.family("cordwood_metrics_left_out", "gauge", "Partitions, topics or lags of groups that have no series because there are too many.");
}

}  // namespace

std::string broker_metrics_text(const broker::View& view, io::FileSystem& files, const Clock& clock, std::string_view version,
                                TimestampMs started) {
  return broker_metrics_text(view, usages_without_growth(broker::directory_totals_with_metadata(view)), files, clock, version, started);
}

std::string broker_metrics_text(const broker::View& view, std::span<const DirectoryUsage> directories, io::FileSystem& files,
                                const Clock& clock, std::string_view version, TimestampMs started) {
  TextWriter text;
  const GroupLags lags = measure_group_lags(view, clock.now(), nullptr);
  write_broker_metrics(text, view, files, clock, {version, started, directories, lags});
  return text.take();
}

void write_broker_metrics(TextWriter& text, const broker::View& view, io::FileSystem& files, const Clock& clock,
                          const ScrapeInputs& inputs) {
  const TimestampMs started = inputs.started;
  add_build_info(text, inputs.version);
  text.family("process_start_time_seconds", "gauge", "Start time of the broker, in seconds since the Unix epoch.");
  text.sample("", fmt::format("{:.3f}", static_cast<double>(started.value) / 1000));
  text.family("cordwood_uptime_seconds", "gauge", "Seconds since the broker started.");
  text.sample("", fmt::format("{:.3f}", static_cast<double>(clock.now().value - started.value) / 1000));
  add_process(text, files);
  add_disk_traffic(text, files);
  write_storage_metrics(text, inputs.directories);
  const std::size_t partitions_left_out = add_broker(text, view);
  const broker::TrafficTotals traffic = view.traffic();
  const std::size_t topics_left_out = add_topics(text, broker::topic_totals(view), &traffic);
  start_left_out_family(text);
  text.sample(R"(of="partitions")", partitions_left_out);
  text.sample(R"(of="topics")", topics_left_out);
  text.sample(R"(of="group_lags")", inputs.lags.left_out);
  write_replication_metrics(text, view, clock.now(), inputs.controller);
  write_integrity_metrics(text, view);
  write_coordinator_metrics(text, view, clock.now());
  write_group_lags(text, inputs.lags);
  view.metrics_registry().write(text);
}

std::string directory_metrics_text(std::span<const broker::DirectoryTotals> directories, std::span<const TopicTotals> topics,
                                   io::FileSystem& files, std::string_view version) {
  TextWriter text;
  add_build_info(text, version);
  add_process(text, files);
  write_storage_metrics(text, usages_without_growth(directories));
  const std::size_t topics_left_out = add_topics(text, topics, nullptr);
  start_left_out_family(text);
  text.sample(R"(of="topics")", topics_left_out);
  return text.take();
}

}  // namespace cordwood::node
