// Runs a broker and a workload in one process, and prints the trace of the warm rounds as JSON. analyze.py runs it.
//
//   sharing_trace records|commits|connections|calibration DIRECTORY [NAME=VALUE ...]
//
// The names are those of WorkloadOptions, `rounds`, `brokers` (0 is a single node), `broker.SETTING` and
// `topic.SETTING`.
#include <boost/lexical_cast.hpp>
#include <exception>
#include <span>
#include <string>
#include <vector>

#include "bench/measuring.h"
#include "bench/sharing/trace.h"
#include "bench/sharing/workloads.h"
#include "cordwood/cordwood.h"

namespace cordwood::bench::sharing {
namespace {

[[noreturn]] void fail_usage(const std::string& why) {
  fmt::print(stderr, "sharing_trace: {}\n", why);
  std::exit(2);
}

struct Arguments {
  WorkloadOptions workload;
  StoreOptions broker;
  int rounds = 0;
  int brokers = 0;
};

Arguments parse(std::span<const std::string> assignments) {
  Arguments parsed;
  WorkloadOptions& workload = parsed.workload;
  const std::map<std::string, int*> numbers{{"rounds", &parsed.rounds},
                                            {"brokers", &parsed.brokers},
                                            {"loops", &workload.loops},
                                            {"partitions", &workload.partitions},
                                            {"consumer_shift", &workload.consumer_shift},
                                            {"record_bytes", &workload.record_bytes},
                                            {"replicas", &workload.replicas}};
  for (const std::string& assignment : assignments) {
    const std::string name = assignment.substr(0, assignment.find('='));
    const std::string value = assignment.substr(assignment.find('=') + 1);
    const std::string setting = name.substr(name.find('.') + 1);
    if (name.starts_with("broker.")) {
      parsed.broker.settings[setting] = value;
    } else if (name.starts_with("topic.")) {
      workload.topic_settings[setting] = value;
    } else if (name == "ca_file") {
      workload.ca_file = value;
    } else if (name == "has_quotas") {
      workload.has_quotas = boost::lexical_cast<bool>(value);
    } else if (numbers.contains(name)) {
      *numbers.at(name) = boost::lexical_cast<int>(value);
    } else {
      fail_usage("unknown option " + name);
    }
  }
  if (parsed.rounds < 1 || workload.loops < 1 || workload.partitions < 1) {
    fail_usage("rounds, loops and partitions must be at least 1");
  }
  parsed.broker.settings["num.network.threads"] = std::to_string(workload.loops);
  return parsed;
}

void trace_rounds(Workload& workload, int rounds) {
  // Enough for the first index entry of each partition, whose file the I/O pool creates.
  constexpr int kWarmUpRounds = 40;
  for (int round = 0; round < kWarmUpRounds; ++round) workload.run_round();
  int requests = 0;
  start_trace();
  for (int round = 0; round < rounds; ++round) requests += workload.run_round();
  fmt::print("{{\"rounds\": {}, \"requests\": {}, {}}}\n", rounds, requests, finish_trace());
}

template <class Server>
void trace_server(const Server& server, const std::string& kind, Arguments arguments) {
  const std::string first = server.bootstrap_servers().substr(0, server.bootstrap_servers().find(','));
  arguments.workload.port = boost::lexical_cast<std::uint16_t>(first.substr(first.rfind(':') + 1));
  const std::map<std::string, decltype(&make_record_workload)> factories{
      {"records", make_record_workload}, {"commits", make_commit_workload}, {"connections", make_connection_workload}};
  if (!factories.contains(kind)) fail_usage("unknown workload " + kind);
  trace_rounds(*factories.at(kind)(arguments.workload), arguments.rounds);
  must(server.close());
}

void run(const std::vector<std::string>& words) {
  if (words.size() < 2) fail_usage("expected WORKLOAD DIRECTORY [NAME=VALUE ...]");
  const Arguments arguments = parse(std::span(words).subspan(2));
  if (words[0] == "calibration") {
    trace_rounds(*make_calibration_workload(), arguments.rounds);
  } else if (arguments.brokers == 0) {
    trace_server(must(EmbeddedBroker::start(words[1], arguments.broker)), words[0], arguments);
  } else {
    trace_server(must(EmbeddedCluster::start(words[1], arguments.brokers, arguments.broker)), words[0], arguments);
  }
}

}  // namespace
}  // namespace cordwood::bench::sharing

int main(int argc, char** argv) {
  try {
    cordwood::bench::sharing::run({argv + 1, argv + argc});
    return 0;
  } catch (const std::exception& error) {
    std::fprintf(stderr, "sharing_trace: %s\n", error.what());
    return 2;
  }
}
