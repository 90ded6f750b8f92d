// Replicates every partition that this broker follows from its leader.
//
// There are up to num.replica.fetchers fetchers for each leader. Each has a loop and a connection of its own, so a slow
// leader or disk delays only the partitions of that fetcher. A dynamic change of that number moves partitions between
// the fetchers at once. Design: docs/contributing/internals/cluster.md.
//
// Thread safety: safe for all threads, but one at a time calls on_image() or apply().
#pragma once

#include <memory>

#include "base/result.h"
#include "broker/metadata/image_delta.h"
#include "broker/replication/follower/follower_status.h"

namespace cordwood::broker {

class Broker;
struct FetcherContext;

class ReplicaFetchers {
 public:
  // Nothing is fetched before the first image.
  explicit ReplicaFetchers(FetcherContext context);
  // For released programs (compat/).
  static Result<std::unique_ptr<ReplicaFetchers>> start(Broker& broker);
  ~ReplicaFetchers();  // calls stop()
  ReplicaFetchers(const ReplicaFetchers&) = delete;
  ReplicaFetchers& operator=(const ReplicaFetchers&) = delete;

  // Call it after PartitionTable has applied `image`. Images may be skipped. It waits for neither disk nor network. A
  // partition that enters the table later is picked up without another call.
  void on_image(const std::shared_ptr<const metadata::Image>& image);
  // The same for the image after the previous one, without comparing the two.
  void apply(const metadata::ImageChange& change);

  // Returns when no fetcher changes a log any more. Call it before the logs are closed. Idempotent.
  void stop();

  ReplicaFetchersStatus status() const;
  FollowerTotals totals() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace cordwood::broker
