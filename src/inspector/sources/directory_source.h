// inspector/sources/directory_source.h — data directories as a Source: names and sizes at once, a log only when a view of it is wanted.
//
// Nothing on the disk is changed: a log is opened by the broker's own code on a file system that keeps all changes in memory. The
// directories may grow, be damaged or go away meanwhile: they are looked at again now and then, and what cannot be shown is told.
#pragma once

#include <list>
#include <map>
#include <optional>
#include <string>

#include "base/clock.h"
#include "base/mutex.h"
#include "base/random.h"
#include "decoding/schemas/schema_feed.h"
#include "inspector/sources/directory_groups.h"
#include "inspector/sources/directory_transactions.h"
#include "inspector/sources/source.h"
#include "inspector/tiers/directory_tiers.h"
#include "io/file_system.h"
#include "datadir/data_directory.h"
#include "storage/segment/open_files.h"

namespace cordwood::inspector {

class DirectorySource final : public Source {
 public:
  // `dirs` and `config_file` as open_data_directory() takes them. `fs`, `clock` and `random` must outlive it. Errors: those of
  // open_data_directory().
  static Result<std::unique_ptr<DirectorySource>> open(io::FileSystem& fs, const Clock& clock, Random& random, std::string dirs,
                                                       std::optional<std::string> config_file);
  ~DirectorySource() override;

  // Whether the metadata or the config file shows that the data is that of a broker with ACLs, TLS or SASL.
  bool is_of_secured_broker();
  // Reads a registry's topic from the files as they are at each call, so it does not wait for this source to refresh.
  decoding::SchemaFeed schemas_feed(std::string topic);
  // Declares that the cluster runs on without this broker. Call it before other threads use the source.
  void mark_as_stopped_member() { is_stopped_member_ = true; }
  // Names the store of tiered partitions, or why there is none. Call it before other threads use the source.
  void set_store(Result<TierStore> store) { tiers_.set_store(std::move(store)); }

  api::Mode mode() const override { return api::Mode::directory; }
  api::About about() override;
  Placement placement() override;
  api::BrokerSettings broker_settings() override;
  std::shared_ptr<const TopicTable> topics() override;
  std::string cleanup_policy(const std::string& topic) override;
  Result<api::Topic> topic(const std::string& name) override;
  Result<PartitionAt> partition(const TopicPartition& partition) override;
  Result<TopicShape> shape(const std::string& topic) override;
  Result<PartitionAt> partition_files(const TopicPartition& partition) override;
  std::shared_ptr<const storage::PartitionLog> log(const TopicPartition& partition) override;
  PartitionBounds bounds(const TopicPartition& partition) override;
  std::string doubt_about(const TopicPartition& partition) override;
  std::vector<storage::RetentionVerdict> retention(const TopicPartition& partition, TimestampMs now) override;
  Result<std::vector<GroupFacts>> groups() override;
  std::vector<std::string> group_warnings() override;
  Result<GroupFacts> group(const std::string& name) override;
  TransactionalIds transactional_ids(const TransactionFilter& is_wanted) override;
  std::optional<broker::transactions::TransactionView> transaction(const std::string& id) override;
  OpenTransactions open_transactions() override;
  std::optional<api::PartitionTick> partition_tick(const TopicPartition& partition) override;
  void stop_store_calls() override { tiers_.stop(); }

 private:
  struct Look;    // the directories as they were at one time
  struct Opened;  // a log
  struct Slot;    // where one is opened

  DirectorySource(io::FileSystem& fs, const Clock& clock, Random& random, std::string dirs, std::optional<std::string> config_file);
  // `before` is the last one, or null: what it knows of files that are the same is not found out again.
  Result<std::shared_ptr<const Look>> look_now(const Look* before);
  void measure(Look& look, const Look* before) const;
  std::shared_ptr<io::FileSystem> with_swap_ended(const Look& look, const offline::PartitionOnDisk& on_disk) const;
  // The last look, or another one where that is old.
  std::shared_ptr<const Look> look();
  std::shared_ptr<Opened> open_log(const std::shared_ptr<const Look>& look, const offline::PartitionOnDisk& on_disk);
  std::shared_ptr<const DirectoryGroups> groups_of(const std::shared_ptr<const Look>& look);

  io::FileSystem& fs_;
  const Clock& clock_;
  Random& random_;
  const std::string dirs_;
  const std::optional<std::string> config_file_;
  const std::shared_ptr<storage::OpenFiles> open_files_;
  bool is_stopped_member_ = false;

  Mutex mu_;  // nothing is read under it
  std::shared_ptr<const Look> look_ GUARDED_BY(mu_);
  MonotonicNs looked_ GUARDED_BY(mu_){0};
  DurationNs look_took_ GUARDED_BY(mu_){0};
  bool looking_ GUARDED_BY(mu_) = false;
  std::string why_old_ GUARDED_BY(mu_);  // the last look failed
  std::map<io::Path, std::string> notes_ GUARDED_BY(mu_);  // of partitions that were opened otherwise than at a start
  std::list<std::shared_ptr<Slot>> slots_ GUARDED_BY(mu_);  // the last used first
  Mutex groups_mu_;  // they are read under it: by one, for all who ask
  std::shared_ptr<const Look> groups_look_ GUARDED_BY(groups_mu_);
  std::shared_ptr<const DirectoryGroups> groups_ GUARDED_BY(groups_mu_);
  DirectoryTransactions transactions_;
  DirectoryTiers tiers_{fs_, clock_};
};

}  // namespace cordwood::inspector
