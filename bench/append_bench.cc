// How fast does one partition take a leader's appends: validated as a produce request is, written to the page cache?
//   append_bench <work folder> <batch file> <warm-up appends> <appends> [--write-only]
// With --write-only the batches are only written to a file, which is the limit for any engine.
#include "measuring.h"
#include "record/validation.h"

namespace {
using namespace cordwood;

void expect_appended(const storage::AppendResult& result) {
  if (result.fault != storage::AppendFault::none) bench::must(Result<void>(Error{Errc::io, "not appended"}));
}

std::int64_t append(storage::PartitionLog& log, std::vector<ByteVector>& batches, std::int64_t count, const SystemClock& clock) {
  record::ValidationRules rules;
  rules.topic_partition = "bench-0";
  std::int64_t bytes = 0;
  for (std::int64_t i = 0; i < count; ++i) {
    ByteVector& batch = batches[static_cast<std::size_t>(i) % batches.size()];
    store_be<std::int64_t>(MutableBytesView(batch), record::kBaseOffset, 0);  // the append before has put its offset here
    rules.now = clock.now();
    auto valid = record::validate_produce(batch, rules);
    if (valid.fault != record::ProduceFault::none) bench::must(Result<void>(Error{Errc::invalid, "refused"}));
    bytes += static_cast<std::int64_t>(batch.size());
    expect_appended(log.append_as_leader(valid.batch, LeaderEpoch{0}, storage::AppendOrigin::client));
  }
  return bytes;
}

void report(std::int64_t appends, std::int64_t bytes, const bench::Measured& took) {
  fmt::print(R"({{"side": "cordwood", "bench": "append", "appends": {}, "bytes": {}, "wall_s": {:.6f}, "cpu_s": {:.6f}}})"
             "\n", appends, bytes, took.wall_s, took.cpu_s);
}

void write_only(bench::Surroundings& around, const std::string& path, const std::vector<ByteVector>& batches,
                std::int64_t count) {
  const auto file = bench::must(around.fs.open(path, io::OpenMode::truncate));
  bench::must(file->reserve({count * std::ssize(batches.front())}));
  FilePosition end{0};
  const auto took = bench::measure(around.clock, [&] {
    for (std::int64_t i = 0; i < count; ++i) {
      const ByteVector& batch = batches[static_cast<std::size_t>(i) % batches.size()];
      bench::must(file->write_at(end, batch));
      end += ByteCount{std::ssize(batch)};
    }
  });
  bench::must(around.fs.remove_file(path));
  report(count, end.value, took);
}
}  // namespace

int main(int argc, char** argv) {
  const bool is_write_only = argc == 6 && std::string_view(argv[5]) == "--write-only";
  if (argc != 5 && !is_write_only) {
    std::fprintf(stderr, "usage: append_bench <work folder> <batch file> <warm-up appends> <appends> [--write-only]\n");
    return 1;
  }
  bench::Surroundings around;
  auto batches = bench::read_batches(around.fs, argv[2]);
  if (is_write_only) {
    write_only(around, io::join(argv[1], "bare"), batches, std::atoll(argv[4]));
    return 0;
  }
  std::string folder = io::join(argv[1], "measured-0");
  bench::must(around.fs.remove_directory_tree(folder));
  {
    auto log = bench::open_log(around, folder, storage::StopKind::clean);
    append(*log, batches, std::atoll(argv[3]), around.clock);
    log->close_abruptly();
  }
  bench::must(around.fs.remove_directory_tree(folder));
  auto log = bench::open_log(around, folder, storage::StopKind::clean);
  std::int64_t count = std::atoll(argv[4]);
  std::int64_t bytes = 0;
  auto took = bench::measure(around.clock, [&] { bytes = append(*log, batches, count, around.clock); });
  if (log->log_end_offset() < Offset{count}) bench::must(Result<void>(Error{Errc::corrupt, "records are missing"}));
  log->close_abruptly();
  bench::must(around.fs.remove_directory_tree(folder));
  report(count, bytes, took);
  return 0;
}
