#include "server/run_broker.h"

#include <unistd.h>

#include <cstdio>
#include <memory>
#include <string>
#include <utility>

#include "base/log.h"
#include "base/random.h"
#include "broker/broker.h"
#include "broker/config.h"
#include "inspector/broker_inspector.h"
#include "io/file_system.h"
#include "net/address.h"
#include "node/node.h"
#include "server/process.h"
#include "storage/manager/log_manager.h"

namespace cordwood::server {
namespace {

constexpr ByteCount kLargestPropertiesFile{16 * MiB};

Result<broker::Config> read_config(const RunBroker& command, io::FileSystem& fs, Logger& logger) {
  ByteVector text;
  if (!command.properties_file.empty()) text = TRY(io::read_file(fs, command.properties_file, kLargestPropertiesFile));
  return broker::Config::from_file(as_text(text), command.properties_file, command.overrides, logger);
}

// A partition that recovers for longer than this no longer keeps the others waiting.
constexpr DurationMs kLoadingGrace{2'000};

broker::Broker::StartOptions start_options() {
  broker::Broker::StartOptions options;
  options.loading_grace = kLoadingGrace;
  options.stop_requested = stop_signal_is_pending;
  options.max_open_segments = segments_that_may_be_open();
  if (::isatty(STDERR_FILENO) == 1) {
    options.progress = [](const storage::LoadProgress& progress) {
      // Nobody needs to see what is over in a moment. A line of its own comes over it when all is done.
      if (progress.elapsed < to_ns({500})) return;
      std::fprintf(stderr, "\r\x1b[Kloading %s\r", progress.to_string().c_str());
      if (progress.logs_done == progress.logs_total) std::fputs("\x1b[K", stderr);
    };
  }
  return options;
}

std::string ready_line(DurationNs took, node::Node& node) {
  std::string listeners;
  for (const auto& bound : node.listeners()) {
    listeners += fmt::format("{}{}://{}", listeners.empty() ? "" : ",", bound.name, net::to_text(bound.host, bound.port));
  }
  std::string directories;
  for (const auto& directory : node.config().log_dirs) directories += (directories.empty() ? "" : ",") + directory;
  std::string loading;
  if (const std::size_t count = node.broker().partitions().loading(); count > 0) {
    loading = fmt::format("; {} partition{} still recover{}", count, count == 1 ? "" : "s", count == 1 ? "s" : "");
  }
  const std::string page = node.http() == nullptr ? std::string() : fmt::format("; inspector at {}", node.http()->url());
  return fmt::format("Cordwood {} ready in {} ms: {}, cluster id {}, data in {}{}{}\n", version_text(),
                     (took.value + 500'000) / 1'000'000, listeners, node.broker().controller().cluster_id(), directories, loading, page);
}

}  // namespace

Result<int> run_broker(const RunBroker& command, Clock& clock, MonotonicNs began) {
  take_over_signals();
  raise_open_files_limit();

  SystemRandom random;
  StderrLogger logger(clock);
  io::PosixFileSystem fs;
  broker::Config config = TRY(read_config(command, fs, logger));

  // The ports before the data: a second broker started by mistake must not touch the first one's directories.
  const auto node = TRY(node::Node::bind({&fs, &clock, &random, &logger}, std::move(config)));
  if (auto http = TRY(node::HttpEndpoint::open_configured(node->config(), clock, random, logger))) {
    node::MonitoringOptions monitoring;
    monitoring.version = version_text();
    monitoring.started = clock.now() - DurationMs{(clock.monotonic() - began).value / 1'000'000};
    monitoring.make_service = [&](node::ServiceContext context) {
      return inspector::make_broker_inspector(std::move(context), clock, random);
    };
    node->serve_http(std::move(http), std::move(monitoring));
  }
  if (auto started = node->start(start_options()); !started) {
    if (started.error().code != Errc::closed || !stop_signal_is_pending()) return started.error();
    const int number = wait_for_stop_signal();
    logger.info("{}: {}", signal_name(number), started.error().message());
    return 128 + number;
  }
  // As Kafka: without an orderly stop, since there is nothing left that it could be written to.
  node->broker().on_fatal([&logger](const std::string& why) {
    logger.error("{}: the broker ends", why);
    halt();
  });

  std::string line = ready_line(clock.monotonic() - began, *node);
  std::fputs(line.c_str(), stdout);
  std::fflush(stdout);

  logger.info("{}: stopping", signal_name(wait_for_stop_signal()));
  TRY(node->stop());
  logger.info("stopped");
  return 0;
}

}  // namespace cordwood::server
