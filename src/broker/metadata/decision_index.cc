#include "broker/metadata/decision_index.h"

#include <functional>

namespace cordwood::broker::metadata {
namespace {

std::size_t acl_field_hash(const std::string& text) {
  return std::hash<std::string>{}(text);
}

auto acl_resource_key(Uuid id, const AccessControlEntry& acl) {
  return std::tuple(acl_field_hash(acl.resource_name), acl_field_hash(acl.principal), acl_field_hash(acl.host), id);
}

}  // namespace

DecisionIndex::DecisionIndex(const Image& image) {
  for (const auto& [name, topic] : image.topics) {
    for (const auto& [id, partition] : topic->partitions) add_replicas(partition);
  }
  for (const auto& [id, acl] : image.acls) add_acl(id, acl);
}

void DecisionIndex::apply(const Image& before, const ImageDelta& delta) {
  for (const auto& [name, topic_id] : delta.deleted_topics) {
    for (const auto& [id, partition] : before.topics.at(name)->partitions) remove_replicas(partition);
  }
  for (const auto& [topic_id, topic] : delta.topics) {
    const bool is_created = delta.created_topics.contains(topic.name);
    for (const auto& [id, partition] : topic.partitions) {
      if (const PartitionState* old = is_created ? nullptr : before.partition({topic.name, id})) remove_replicas(*old);
      if (partition) add_replicas(*partition);
    }
  }
  for (const auto& [id, acl] : delta.acls) {
    if (const auto old = before.acls.find(id); old != before.acls.end()) remove_acl(id, old->second);
    if (acl) add_acl(id, *acl);
  }
}

void DecisionIndex::add_replicas(const PartitionState& partition) {
  for (const Uuid directory : partition.directories) ++replicas_by_directory_[directory];
}

void DecisionIndex::remove_replicas(const PartitionState& partition) {
  for (const Uuid directory : partition.directories) {
    if (--replicas_by_directory_.at(directory) == 0) replicas_by_directory_.erase(directory);
  }
}

void DecisionIndex::add_acl(Uuid id, const AccessControlEntry& acl) {
  acls_by_resource_.insert(acl_resource_key(id, acl));
  acls_by_principal_.emplace(acl_field_hash(acl.principal), id);
}

void DecisionIndex::remove_acl(Uuid id, const AccessControlEntry& acl) {
  acls_by_resource_.erase(acl_resource_key(id, acl));
  acls_by_principal_.erase({acl_field_hash(acl.principal), id});
}

std::size_t DecisionIndex::replicas_in(Uuid directory) const {
  const auto count = replicas_by_directory_.find(directory);
  return count == replicas_by_directory_.end() ? 0 : count->second;
}

std::vector<const DecisionIndex::StoredAcl*> DecisionIndex::acl_candidates(const Image& image,
                                                                           const AclFields& fields) const {
  std::vector<const StoredAcl*> found;
  // After a failed write, decisions see an image that is older than the index.
  const auto add = [&](Uuid id) {
    if (const auto stored = image.acls.find(id); stored != image.acls.end()) found.push_back(&*stored);
  };
  const std::size_t principal = fields.principal ? acl_field_hash(*fields.principal) : 0;
  if (fields.resource_name) {
    const std::size_t name = acl_field_hash(*fields.resource_name);
    const bool has_host = fields.principal && fields.host;
    const std::size_t host = has_host ? acl_field_hash(*fields.host) : 0;
    for (auto at = acls_by_resource_.lower_bound({name, principal, host, Uuid()}); at != acls_by_resource_.end();
         ++at) {
      const auto& [its_name, its_principal, its_host, id] = *at;
      if (its_name != name || (fields.principal && its_principal != principal) || (has_host && its_host != host)) break;
      add(id);
    }
  } else if (fields.principal) {
    auto at = acls_by_principal_.lower_bound({principal, Uuid()});
    for (; at != acls_by_principal_.end() && at->first == principal; ++at) add(at->second);
  } else {
    for (const StoredAcl& stored : image.acls) found.push_back(&stored);
  }
  return found;
}

}  // namespace cordwood::broker::metadata
