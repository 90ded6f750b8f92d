// The share sessions of a broker, and the groups that they keep open.
//
// A session ends with a request of the final epoch, or when the connection that opened it closes. The records that its
// member holds are then released. As in Kafka, a group without sessions keeps its share partitions until such a
// connection closes. The next fetch then loads the state again, and so sees an offset reset.
// Thread safety: safe for all threads. No method waits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/mutex.h"
#include "broker/share_fetch/group_partitions.h"
#include "broker/share_fetch/session.h"

namespace cordwood::broker::share_fetch {

// Applies to all sessions together: once to the partitions that exist, and once to the unknown ones beyond each
// session's allowance. An entry takes 40 bytes.
inline constexpr std::size_t kMaxShareSessionPartitions = 1'000'000;
// These keep one connection from using up the broker's limits. A consumer needs one session per connection.
inline constexpr std::size_t kMaxShareSessionsPerConnection = 100;
inline constexpr std::size_t kMaxShareSessionPartitionsPerConnection = 100'000;

class SessionCache : public std::enable_shared_from_this<SessionCache> {
 public:
  struct Request {
    std::string_view group_id;
    std::string_view member_id;
    std::int32_t epoch = 0;
    std::uint64_t connection_id = 0;
    std::span<const PartitionKey> added;
    std::span<const PartitionKey> forgotten;
  };
  struct Admission {
    protocol::ErrorCode error = protocol::ErrorCode::NONE;
    std::shared_ptr<Session> session;  // null if there is an error
  };

  SessionCache(const ServiceEnvironment& env, SharePartitionFactory& factory, Metrics& metrics,
               std::size_t max_sessions);
  // For released programs (compat/).
  SessionCache(const GroupPartitions::Environment& environment, std::size_t max_sessions);

  // Opens or continues a session; see Session::advance(). The initial epoch replaces the member's session and keeps
  // its records acquired. The final epoch changes nothing: call close() once the request's acknowledgements are done.
  Admission admit(const Request& request, std::vector<SessionPartition>* partitions);
  // Does nothing if the session has ended already.
  void close(const std::shared_ptr<Session>& session);
  void disconnected(std::uint64_t connection_id);
  // Calls Session::recount() for all sessions, because partitions were created or deleted.
  void recount(const metadata::Image& image);
  // For released programs (compat/).
  void on_image(const metadata::Image& before, const metadata::Image& after);
  // Of all sessions together. Only these count against the budget for existing partitions.
  std::size_t existing_partition_count() const { return budget_.used(); }

  // Drops all sessions and share partitions, and releases no records.
  void clear();
  // Like clear(). Every later request gets SHARE_SESSION_NOT_FOUND.
  void stop();

  // Whether the member has a session with more than `count` partitions. It takes no lock if the broker has fewer.
  bool has_more_partitions(std::string_view group_id, std::string_view member_id, std::size_t count) const;
  // Returns the partitions of the member's session, or none if it has no session.
  std::vector<PartitionKey> keys_of(std::string_view group_id, std::string_view member_id) const;
  // Returns null if the group is not open.
  std::shared_ptr<GroupPartitions> find_group(std::string_view group_id) const;
  std::vector<std::shared_ptr<GroupPartitions>> groups() const;

 private:
  // The keys of the maps point into their values.
  struct Group {
    std::shared_ptr<GroupPartitions> partitions;
    std::map<std::string_view, std::shared_ptr<Session>> sessions;
    std::size_t releasing = 0;  // sessions that have ended, and whose releases are not stored yet
    bool is_drop_due = false;   // only `releasing` keeps the group open
  };
  struct Connection {
    std::vector<std::shared_ptr<Session>> sessions;
    std::shared_ptr<GroupPartitions> last_group;  // of the last session that it opened, also after that has ended
    std::shared_ptr<SessionPartitionBudget> budget;
  };
  enum class AfterRelease : std::uint8_t { keep_group, drop_unused_group };

  Admission open(const Request& request, std::vector<SessionPartition>* partitions);
  std::shared_ptr<Session> find(std::string_view group_id, std::string_view member_id) const REQUIRES(mu_);
  // `replaced` is the session that the new one would replace, or null.
  bool can_open_session(std::uint64_t connection_id, const Session* replaced) const REQUIRES(mu_);
  // Returns false if the session was not in the cache.
  bool remove(const std::shared_ptr<Session>& session) REQUIRES(mu_);
  // Like remove(). If it returns true, release_records() must follow.
  bool remove_for_release(const std::shared_ptr<Session>& session) REQUIRES(mu_);
  void release_records(Session& session, AfterRelease after) EXCLUDES(mu_);
  void finish_release(const std::shared_ptr<GroupPartitions>& group, AfterRelease after) EXCLUDES(mu_);
  void drop_if_unused(const std::shared_ptr<GroupPartitions>& group) EXCLUDES(mu_);
  void update_gauges() EXCLUDES(mu_);
  std::size_t total_partition_count() const { return budget_.used() + unknown_.count.load(); }

  const ServiceEnvironment& env_;
  SharePartitionFactory& factory_;
  Metrics& metrics_;
  const std::size_t max_sessions_;
  SessionPartitionBudget budget_;
  UnknownPartitions unknown_;

  mutable Mutex mu_;
  std::map<std::string_view, Group> groups_ GUARDED_BY(mu_);
  std::unordered_map<std::uint64_t, Connection> connections_ GUARDED_BY(mu_);
  std::size_t session_count_ GUARDED_BY(mu_) = 0;
  bool is_stopped_ GUARDED_BY(mu_) = false;
};

}  // namespace cordwood::broker::share_fetch
