// The file descriptors of a broker process, divided into shares. docs/guide/operations.md, "File descriptors", has the
// table.
//
// Segments get up to half of the limit and the HTTP ports a small part. An eighth is reserved for what nobody counts:
// checkpoints, snapshots and the metadata log. The rest is for connections. A local cluster first takes what its
// brokers and its controller need for themselves.
//
// Thread safety: immutable.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/result.h"

namespace cordwood {

class DescriptorBudget {
 public:
  struct Limits {
    std::int64_t descriptors = 1024;  // RLIMIT_NOFILE
    std::int64_t mappings = 65'530;   // vm.max_map_count
  };

  // The process has `brokers` brokers, which get equal parts.
  explicit DescriptorBudget(Limits limits, int brokers = 1);
  // Uses the current soft limit of this process.
  static DescriptorBudget for_process(int brokers = 1);

  struct ClusterNeeds {
    std::int64_t descriptors = 0;       // of the whole process, for everything but segments and accepted connections
    std::int64_t peer_connections = 0;  // that each broker must accept from the others
  };
  DescriptorBudget with_cluster_needs(ClusterNeeds needs) const;
  bool has_cluster_needs() const { return needs_.descriptors > 0; }

  std::int64_t limit() const { return limits_.descriptors; }
  std::int64_t brokers() const { return brokers_; }
  // False if the shares add up to more than the limit, because each has a minimum.
  bool is_sufficient() const { return connection_share() >= min_connections(); }
  // These two return a power of two, for messages.
  std::int64_t sufficient_limit() const { return limit_for_connections(min_connections()); }
  std::int64_t limit_for_connections(std::int64_t connections) const;

  // How many files the segments of all brokers may keep open. It also bounds the mappings of their indexes.
  std::size_t segment_files() const;

  // These two are for each HTTP port. A probe is a further connection that only gets /ready and /live.
  std::size_t http_connections() const;
  std::size_t http_probes() const;

  // The connections that one broker can always accept. It has `fixed` descriptors of its own that are never closed.
  std::int64_t connections(std::int64_t fixed) const;
  // How many rejected connections one listener may keep open, to delay their clients.
  std::size_t delayed_closes() const;

 private:
  std::int64_t files_in_use() const;
  std::int64_t http_ports() const;
  std::int64_t connection_share() const;
  std::int64_t min_connections() const;

  Limits limits_;
  std::int64_t brokers_;
  ClusterNeeds needs_;
};

// Fails with EMFILE or ENFILE unless `count` more files could be opened now. It reserves nothing. Call it before work
// that cannot be undone halfway.
Result<void> check_free_descriptors(std::size_t count);

}  // namespace cordwood
