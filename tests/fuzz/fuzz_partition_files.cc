// Fuzz entry point: a partition directory as a broker, verify and repair may find one. Whatever lies there is told and never harms, and what
// repair leaves is a log in which the checker finds nothing, of batches that were there.
//
// Input: for each file a byte that picks its name, two bytes for its length (big endian), and so many bytes.
#include <array>
#include <cstddef>
#include <cstdint>
#include <span>

#include "base/check.h"
#include "base/log.h"
#include "base/random.h"
#include "io/memory_file_system.h"
#include "storage/check/partition_repair.h"
#include "storage/cleaner/cleaning_pass.h"

using namespace cordwood;

namespace {

const io::Path kDirectory = "/data/t-0";
constexpr std::array<const char*, 18> kNames = {
    "00000000000000000000.log",      "00000000000000000000.index",    "00000000000000000000.timeindex", "00000000000000000000.txnindex",
    "00000000000000000008.log",      "00000000000000000008.index",    "00000000000000000008.timeindex", "00000000000000000008.txnindex",
    "00000000000000000008.snapshot", "00000000000000000031.log",      "00000000000000000031.index",     "00000000000000000031.timeindex",
    "00000000000000000031.txnindex", "00000000000000000031.snapshot", "00000000000000000056.snapshot",  "leader-epoch-checkpoint",
    "partition.metadata",            "00000000000000000056.txnindex"};

void put_files(io::FileSystem& fs, BytesView input) {
  fs.create_directories(kDirectory).value();
  while (input.size() >= 3) {
    const char* name = kNames[std::to_integer<std::size_t>(input[0]) % kNames.size()];
    const std::size_t size = std::min<std::size_t>(load_be<std::uint16_t>(input, 1), input.size() - 3);
    io::write_file_atomically(fs, io::join(kDirectory, name), input.subspan(3, size), io::Fsync::no).value();
    input = input.subspan(3 + size);
  }
}

// What a broker does with the log. Each step may fail, and none may crash or hang.
void serve(const storage::LogEnvironment& environment, storage::StopKind stop) {
  storage::OpenOptions options{.last_stop = stop};
  options.config.segment_index_bytes = {1 * KiB};
  options.config.cleanup_compact = true;
  const auto opened = storage::PartitionLog::open(environment, kDirectory, {"t", PartitionId{0}}, options);
  if (!opened) return;
  storage::PartitionLog& log = **opened;
  const TimestampMs now = environment.clock->now();
  log.set_high_watermark(log.log_end_offset());
  for (const std::int64_t from : {0, 7, 20, 40}) log.read({{from}, {500}, true, storage::ReadLimit::last_stable}).has_value();
  log.find_by_timestamp(now).has_value();
  log.find_max_timestamp().has_value();
  log.repair_indexes().has_value();
  if (const auto facts = log.cleanable_facts({})) {
    const storage::CleaningVerdict verdict = storage::judge(*facts, log.config(), now);
    storage::OffsetMap map(ByteCount{16 * KiB}, 0.9, *environment.random);
    const storage::PassSettings settings{.between = [](ByteCount) { return Result<void>(); }};
    if (verdict.is_due()) storage::clean_log(log, environment, verdict, map, settings).has_value();
  }
  log.apply_retention(now).has_value();
  log.close_cleanly().has_value();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  ManualClock clock;
  io::MemFileSystem fs(&clock);
  SeededRandom random(1);
  MemoryLogger logger;
  put_files(fs, std::as_bytes(std::span(data, size)));
  for (const storage::StopKind stop : {storage::StopKind::clean, storage::StopKind::unclean}) {
    serve({fs.process_crash_clone().get(), &clock, &random, &logger}, stop);
    storage::CheckContext context;
    context.last_stop = stop;
    context.depth = storage::CheckDepth::records;
    const storage::PartitionCheck check = storage::check_partition(fs, kDirectory, context).value();
    for (const storage::CheckFinding& finding : check.findings) CHECK(!storage::describe(finding).empty());
  }
  const storage::PartitionRepair plan = storage::plan_repair(fs, kDirectory, {"t", PartitionId{0}}, {}).value();
  if (!plan.is_needed()) return 0;
  storage::RepairSettings settings;
  settings.environment = {.fs = &fs, .clock = &clock, .random = &random, .logger = &logger};
  settings.quarantine = [&](std::string_view, const std::vector<std::string>& names) {
    for (const std::string& name : names) CHECK(fs.exists(io::join(kDirectory, name)).value(), "{} is gone before it is saved", name);
    return Result<void>();
  };
  const storage::Repaired repaired = storage::carry_out(plan, settings).value();
  std::int64_t batches = 0;
  for (const storage::SalvagedSegment& segment : plan.salvage.segments) {
    for (const storage::SalvagedRun& run : segment.runs) batches += run.batches;
  }
  CHECK(repaired.check.batches == batches);
  for (const storage::CheckFinding& finding : repaired.check.findings) {
    CHECK(finding.weight == storage::CheckFinding::Weight::note, "left damaged: {}", storage::describe(finding));
  }
  return 0;
}
