// The loads that are traced. Each works in rounds: a round gives every event loop the same few requests and waits for
// all responses. A line that all loops write therefore changes hands in every round, however threads are scheduled.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

namespace cordwood::bench::sharing {

struct WorkloadOptions {
  std::uint16_t port = 0;  // of broker 1, on 127.0.0.1
  int loops = 0;
  int partitions = 0;      // the clients of loop i use partition i % partitions
  int consumer_shift = 0;  // a partition's consumer is this many loops away from its producer
  int record_bytes = 0;
  int replicas = 1;
  bool has_quotas = false;  // every client id gets quotas that it never reaches
  std::string ca_file;      // if it is set, connections use TLS
  std::map<std::string, std::string> topic_settings;
};

// An unexpected response ends the process with a message.
class Workload {
 public:
  virtual ~Workload() = default;
  // Returns the number of requests that it made.
  virtual int run_round() = 0;
};

// An idempotent produce and an incremental fetch that waits for it, on each loop.
std::unique_ptr<Workload> make_record_workload(const WorkloadOptions& options);
// An OffsetCommit on each loop, all for one group.
std::unique_ptr<Workload> make_commit_workload(const WorkloadOptions& options);
// A new connection with one ApiVersions request on each loop.
std::unique_ptr<Workload> make_connection_workload(const WorkloadOptions& options);
// Needs no broker: threads share things in known ways, which shows that the trace sees them.
std::unique_ptr<Workload> make_calibration_workload();

}  // namespace cordwood::bench::sharing
