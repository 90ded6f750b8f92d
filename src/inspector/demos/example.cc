#include "inspector/demos/example.h"

#include <fmt/format.h>

#include <array>

namespace cordwood::inspector::demos {

storage::OpenOptions example_options() {
  storage::OpenOptions options;
  options.last_stop = storage::StopKind::clean;
  options.config.segment_bytes = {3000};
  options.config.segment_index_bytes = {1200};
  options.config.index_interval_bytes = {800};
  options.config.segment_ms = {30'000};
  options.config.retention_ms = {-1};
  return options;
}

std::vector<api::Setting> example_settings() {
  const storage::LogConfig config = example_options().config;
  return {
      setting("internal.segment.bytes", config.segment_bytes.value,
              "The broker starts a new segment when a batch would make the active segment larger than this. "
              "Real topics use segment.bytes, which must be at least 1 MiB."),
      setting("segment.ms", config.segment_ms.value,
              "The broker starts a new segment when a new record is this much newer than the active segment's first "
              "record."),
      setting("index.interval.bytes", config.index_interval_bytes.value,
              "After more than this many bytes have been appended, the next batch gets an entry in both indexes."),
  };
}

RecordToAppend an_order(Offset number) {
  constexpr std::array kCustomers{"anna", "hugo", "tina", "cleo"};
  return {kCustomers[static_cast<std::size_t>(number.value) % kCustomers.size()], fmt::format("#{}", number.value)};
}

BatchToAppend one_order(Offset number, std::size_t size) {
  BatchToAppend batch;
  batch.records = {an_order(number)};
  batch.size = size;
  return batch;
}

Result<void> append_example(Stage& stage, storage::PartitionLog& log, std::size_t from, std::size_t end) {
  for (std::size_t i = from; i < end; ++i) {
    stage.at(at_second(2 * (static_cast<std::int64_t>(i) + 1)));
    TRY(stage.append(log, one_order(log.log_end_offset(), static_cast<std::size_t>(kExampleSizes.at(i)))));
  }
  return {};
}

}  // namespace cordwood::inspector::demos
