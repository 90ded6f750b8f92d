#include "broker/share_fetch/session_cache.h"

#include <algorithm>
#include <atomic>
#include <string>
#include <utility>

#include "base/resources/memory_budget.h"
#include "broker/common/service_environment.h"
#include "broker/metadata/image.h"

namespace cordwood::broker::share_fetch {

using protocol::ErrorCode;

namespace {

// Existing and unknown partitions each get a sixteenth of the memory for sessions.
std::size_t max_session_partitions(const ServiceEnvironment& env) {
  constexpr std::int64_t kEntryBytes = 40;
  return std::min(kMaxShareSessionPartitions, static_cast<std::size_t>(env.memory.sessions().value / 16 / kEntryBytes));
}

}  // namespace

SessionCache::SessionCache(const ServiceEnvironment& env, SharePartitionFactory& factory, Metrics& metrics,
                           std::size_t max_sessions)
    : env_(env),
      factory_(factory),
      metrics_(metrics),
      max_sessions_(max_sessions),
      budget_(max_session_partitions(env)),
      unknown_{.current_image = [&env] { return env.image(); },
               .beyond_allowance = SessionPartitionBudget(max_session_partitions(env))} {}

SessionCache::Admission SessionCache::admit(const Request& request, std::vector<SessionPartition>* partitions) {
  if (request.epoch == kInitialShareEpoch) return open(request, partitions);
  std::shared_ptr<Session> session;
  {
    MutexLock lock(mu_);
    session = find(request.group_id, request.member_id);
  }
  if (!session) return {ErrorCode::SHARE_SESSION_NOT_FOUND, nullptr};
  if (request.epoch != kFinalShareEpoch) {
    const std::size_t used = total_partition_count();
    const ErrorCode error = session->advance(request.epoch, request.added, request.forgotten, partitions);
    if (error != ErrorCode::NONE) return {error, nullptr};
    if (total_partition_count() != used) update_gauges();
  }
  return {ErrorCode::NONE, std::move(session)};
}

SessionCache::Admission SessionCache::open(const Request& request, std::vector<SessionPartition>* partitions) {
  std::shared_ptr<Session> session;
  std::shared_ptr<GroupPartitions> earlier_group;
  {
    MutexLock lock(mu_);
    if (is_stopped_) return {ErrorCode::SHARE_SESSION_NOT_FOUND, nullptr};
    const std::shared_ptr<Session> replaced = find(request.group_id, request.member_id);
    if (!can_open_session(request.connection_id, replaced.get())) {
      return {ErrorCode::SHARE_SESSION_LIMIT_REACHED, nullptr};
    }
    if (replaced) {
      remove(replaced);
      replaced->end();
    }
    auto group = groups_.find(request.group_id);
    if (group == groups_.end()) {
      const auto created = std::make_shared<GroupPartitions>(env_, factory_, metrics_, std::string(request.group_id));
      group = groups_.emplace(created->group_id(), Group{created, {}}).first;
    }
    Connection& connection = connections_[request.connection_id];
    if (!connection.budget) {
      connection.budget = std::make_shared<SessionPartitionBudget>(kMaxShareSessionPartitionsPerConnection);
    }
    session = std::make_shared<Session>(group->second.partitions, std::string(request.member_id), request.connection_id,
                                        budget_, connection.budget, &unknown_);
    group->second.sessions.emplace(session->member_id(), session);
    group->second.is_drop_due = false;
    ++session_count_;
    connection.sessions.push_back(session);
    earlier_group = std::exchange(connection.last_group, session->group());
  }
  // A connection keeps at most one group without sessions open.
  if (earlier_group) drop_if_unused(earlier_group);
  const ErrorCode error = session->advance(kInitialShareEpoch, request.added, {}, partitions);
  if (error != ErrorCode::NONE) {
    close(session);
    return {error, nullptr};
  }
  session->group()->load_settings();
  update_gauges();
  return {ErrorCode::NONE, std::move(session)};
}

void SessionCache::close(const std::shared_ptr<Session>& session) {
  AfterRelease after = AfterRelease::drop_unused_group;
  {
    MutexLock lock(mu_);
    if (!remove_for_release(session)) return;
    if (connections_.at(session->connection_id()).last_group == session->group()) after = AfterRelease::keep_group;
  }
  release_records(*session, after);
  update_gauges();
}

void SessionCache::disconnected(std::uint64_t connection_id) {
  Connection connection;
  {
    MutexLock lock(mu_);
    auto node = connections_.extract(connection_id);
    if (node.empty()) return;
    connection = std::move(node.mapped());
    for (const auto& session : connection.sessions) remove_for_release(session);
  }
  metrics_.session_evictions.add(0, connection.sessions.size());
  for (const auto& session : connection.sessions) {
    if (session->group() == connection.last_group) connection.last_group = nullptr;
    release_records(*session, AfterRelease::drop_unused_group);
  }
  if (connection.last_group) drop_if_unused(connection.last_group);
  update_gauges();
}

// The group is dropped only after the share coordinator has stored the releases of all its sessions. Otherwise their
// delivery counts could be lost, and a record that crashes its consumers would be delivered forever.
void SessionCache::release_records(Session& session, AfterRelease after) {
  const std::shared_ptr<GroupPartitions>& group = session.group();
  const auto pending = std::make_shared<std::atomic<std::size_t>>(1);
  const auto done = [weak = weak_from_this(), weak_group = std::weak_ptr(group), pending, after](const Status&) {
    if (pending->fetch_sub(1) != 1) return;
    const std::shared_ptr<SessionCache> cache = weak.lock();
    const std::shared_ptr<GroupPartitions> released = weak_group.lock();
    if (cache && released) cache->finish_release(released, after);
  };
  for (const SessionPartition& entry : session.end()) {
    const std::shared_ptr<OpenPartition> open = group->find(entry.key);
    if (!open) continue;
    pending->fetch_add(1);
    open->state->release(session.member_id(), done);
  }
  done({});
}

void SessionCache::finish_release(const std::shared_ptr<GroupPartitions>& group, AfterRelease after) {
  {
    MutexLock lock(mu_);
    const auto at = groups_.find(group->group_id());
    if (at == groups_.end() || at->second.partitions != group) return;
    --at->second.releasing;
    if (after == AfterRelease::keep_group && !at->second.is_drop_due) return;
  }
  drop_if_unused(group);
}

void SessionCache::drop_if_unused(const std::shared_ptr<GroupPartitions>& group) {
  {
    MutexLock lock(mu_);
    const auto at = groups_.find(group->group_id());
    if (at == groups_.end() || at->second.partitions != group || !at->second.sessions.empty()) return;
    at->second.is_drop_due = true;
    if (at->second.releasing > 0) return;
    groups_.erase(at);
  }
  group->close();
}

void SessionCache::clear() {
  std::map<std::string_view, Group> groups;
  {
    MutexLock lock(mu_);
    groups.swap(groups_);
    connections_.clear();
    session_count_ = 0;
  }
  for (const auto& [group_id, group] : groups) {
    for (const auto& [member_id, session] : group.sessions) session->end();
    group.partitions->close();
  }
  update_gauges();
}

void SessionCache::stop() {
  {
    MutexLock lock(mu_);
    is_stopped_ = true;
  }
  clear();
}

void SessionCache::recount(const metadata::Image& image) {
  std::vector<std::shared_ptr<Session>> sessions;
  {
    MutexLock lock(mu_);
    for (const auto& [group_id, group] : groups_) {
      for (const auto& [member_id, session] : group.sessions) sessions.push_back(session);
    }
  }
  for (const std::shared_ptr<Session>& session : sessions) session->recount(image);
}

bool SessionCache::has_more_partitions(std::string_view group_id, std::string_view member_id, std::size_t count) const {
  if (total_partition_count() <= count) return false;
  std::shared_ptr<Session> session;
  {
    MutexLock lock(mu_);
    session = find(group_id, member_id);
  }
  return session && session->partition_count() > count;
}

std::vector<PartitionKey> SessionCache::keys_of(std::string_view group_id, std::string_view member_id) const {
  std::shared_ptr<Session> session;
  {
    MutexLock lock(mu_);
    session = find(group_id, member_id);
  }
  return session ? session->keys() : std::vector<PartitionKey>();
}

std::shared_ptr<GroupPartitions> SessionCache::find_group(std::string_view group_id) const {
  MutexLock lock(mu_);
  const auto at = groups_.find(group_id);
  return at == groups_.end() ? nullptr : at->second.partitions;
}

std::vector<std::shared_ptr<GroupPartitions>> SessionCache::groups() const {
  std::vector<std::shared_ptr<GroupPartitions>> all;
  MutexLock lock(mu_);
  all.reserve(groups_.size());
  for (const auto& [group_id, group] : groups_) all.push_back(group.partitions);
  return all;
}

std::shared_ptr<Session> SessionCache::find(std::string_view group_id, std::string_view member_id) const {
  const auto group = groups_.find(group_id);
  if (group == groups_.end()) return nullptr;
  const auto session = group->second.sessions.find(member_id);
  return session == group->second.sessions.end() ? nullptr : session->second;
}

bool SessionCache::can_open_session(std::uint64_t connection_id, const Session* replaced) const {
  if (replaced == nullptr && session_count_ >= max_sessions_) return false;
  if (replaced != nullptr && replaced->connection_id() == connection_id) return true;
  const auto connection = connections_.find(connection_id);
  return connection == connections_.end() || connection->second.sessions.size() < kMaxShareSessionsPerConnection;
}

bool SessionCache::remove(const std::shared_ptr<Session>& session) {
  const std::string& group_id = session->group()->group_id();
  if (find(group_id, session->member_id()) != session) return false;
  groups_.at(group_id).sessions.erase(session->member_id());
  --session_count_;
  if (const auto at = connections_.find(session->connection_id()); at != connections_.end()) {
    std::erase(at->second.sessions, session);
  }
  return true;
}

bool SessionCache::remove_for_release(const std::shared_ptr<Session>& session) {
  if (!remove(session)) return false;
  ++groups_.at(session->group()->group_id()).releasing;
  return true;
}

void SessionCache::update_gauges() {
  MutexLock lock(mu_);
  metrics_.sessions.set(0, static_cast<std::int64_t>(session_count_));
  metrics_.session_partitions.set(0, static_cast<std::int64_t>(total_partition_count()));
}

}  // namespace cordwood::broker::share_fetch
