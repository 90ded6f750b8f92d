// broker_load, the load generator of the broker benchmark. options.cc has its usage text.
#include <fmt/format.h>

#include <csignal>
#include <cstdio>
#include <numeric>
#include <thread>

#include "worker.h"

namespace cordwood::bench {
namespace {

std::atomic<bool> stop_requested = false;

double own_cpu_seconds() {
  rusage usage{};
  ::getrusage(RUSAGE_SELF, &usage);
  return static_cast<double>(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
         static_cast<double>(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6;
}

void print_and_pause(const Options& options, std::string_view line) {
  fmt::print("{}\n", line);
  (void)std::fflush(stdout);
  for (int c = 0; options.pause && c != '\n' && c != EOF;) c = std::getchar();
}

Result<std::deque<Worker>> connect_workers(const Options& options, const Topic& topic,
                                           std::span<const PreparedBatch> batches) {
  const bool has_tailing = options.mode == Mode::latency;
  if (has_tailing && topic.partitions() != options.connections) {
    return Error{Errc::invalid, fmt::format("latency needs --connections={}, one per partition", topic.partitions())};
  }
  const auto producers = TRY(init_producers(options.port, options.mode == Mode::fetch ? 0 : options.connections));
  auto sockets = TRY(open_connections(options.port, options.connections * (has_tailing ? 2 : 1)));
  auto socket = sockets.begin();
  std::deque<Worker> workers;
  for (std::int64_t i = 0; i < options.threads; ++i) workers.emplace_back(options, stop_requested);
  for (std::int64_t index = 0; index < options.connections; ++index) {
    // Brokers deal connections to their threads in turn. Blocks of connections make every worker meet all of those.
    Worker& worker = workers[static_cast<std::size_t>(index * options.threads / options.connections)];
    const auto own = groups_of(index, options, topic);
    if (options.mode == Mode::fetch) {
      worker.add(index, std::move(*socket++), std::make_unique<Consumer>(options, topic, own));
    } else {
      const ProducerIdentity identity = producers[static_cast<std::size_t>(index)];
      worker.add(index, std::move(*socket++), std::make_unique<Producer>(identity, batches, topic, own));
    }
    if (has_tailing) worker.add_tailing(index, std::move(*socket++), std::make_unique<Consumer>(options, topic, own));
  }
  return workers;
}

Result<Tally> run_workers(std::deque<Worker>& workers, std::int64_t start_ns) {
  std::vector<Result<void>> outcomes(workers.size());
  std::vector<std::thread> threads;
  const auto run = [&](std::size_t i) {
    outcomes[i] = workers[i].run(start_ns);
    if (!outcomes[i]) stop_requested = true;
  };
  for (std::size_t i = 1; i < workers.size(); ++i) threads.emplace_back(run, i);
  run(0);
  for (std::thread& thread : threads) thread.join();
  Tally total;
  for (std::size_t i = 0; i < workers.size(); ++i) {
    TRY(outcomes[i]);
    const Tally& tally = workers[i].tally();
    total.requests += tally.requests;
    total.counts += tally.counts;
    total.latency.merge(tally.latency);
    total.lag.merge(tally.lag);
  }
  return total;
}

std::string to_json(const Tally& tally, double seconds, double cpu_seconds) {
  return fmt::format(R"({{"requests": {}, "batches": {}, "records": {}, "bytes": {}, "seconds": {:.6f}, )"
                     R"("generator_cpu_s": {:.6f}, "p50_us": {:.1f}, "p99_us": {:.1f}, "p999_us": {:.1f}, )"
                     R"("max_us": {:.1f}, "lag_p50_us": {:.1f}, "lag_p99_us": {:.1f}}})",
                     tally.requests, tally.counts.batches, tally.counts.records, tally.counts.bytes, seconds,
                     cpu_seconds, tally.latency.percentile_us(0.5), tally.latency.percentile_us(0.99),
                     tally.latency.percentile_us(0.999), tally.latency.percentile_us(1), tally.lag.percentile_us(0.5),
                     tally.lag.percentile_us(0.99));
}

// The logs may have grown by more, if another load has written to the topic.
Result<void> check_log_growth(const Options& options, const Topic& before, std::int64_t acknowledged) {
  const Topic after = TRY(look_up_topic(options));
  const std::int64_t growth = std::reduce(after.end_offsets.begin(), after.end_offsets.end()) -
                              std::reduce(before.end_offsets.begin(), before.end_offsets.end());
  if (growth >= acknowledged) return {};
  return Error{Errc::corrupt,
               fmt::format("{} records were acknowledged, but the logs grew by {}", acknowledged, growth)};
}

Result<void> run(const Options& options) {
  raise_descriptor_limit();
  const Topic topic = TRY(look_up_topic(options));
  const auto batches = options.mode == Mode::fetch ? std::vector<PreparedBatch>() : prepare_batches(options);
  std::deque<Worker> workers = TRY(connect_workers(options, topic, batches));
  (void)std::signal(SIGINT, [](int) { stop_requested = true; });
  if (options.pause) print_and_pause(options, "ready");

  const SystemClock clock;
  const double cpu_before = own_cpu_seconds();
  const std::int64_t start_ns = clock.monotonic().value;
  const Tally tally = TRY(run_workers(workers, start_ns));
  const double seconds = static_cast<double>(clock.monotonic().value - start_ns) / 1e9;
  if (tally.requests == 0) return Error{Errc::invalid, "the load ended before its first request"};
  print_and_pause(options, to_json(tally, seconds, own_cpu_seconds() - cpu_before));
  return options.mode == Mode::fetch ? Result<void>() : check_log_growth(options, topic, tally.counts.records);
}

}  // namespace
}  // namespace cordwood::bench

int main(int argc, char** argv) {
  using namespace cordwood::bench;
  const std::vector<std::string_view> arguments(argv + 1, argv + argc);
  if (arguments.empty() || arguments[0] == "--help") {
    fmt::print("{}", kUsage);
    return arguments.empty() ? 2 : 0;
  }
  const auto options = parse_options(arguments);
  if (!options) {
    fmt::print(stderr, "broker_load: {}; see broker_load --help\n", options.error().message());
    return 2;
  }
  const auto outcome = run(*options);
  if (!outcome) fmt::print(stderr, "broker_load: {}\n", outcome.error().message());
  return outcome ? 0 : 1;
}
