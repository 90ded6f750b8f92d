#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <optional>
#include <utility>

#include "base/text/java_order.h"
#include "broker/authorizer.h"
#include "broker/metadata/controller/placement.h"
#include "broker/security/quotas/quota_decisions.h"
#include "broker/security/quotas/quota_names.h"

namespace cordwood::broker {
namespace {

using QuotaChange = protocol::AlterClientQuotasRequest::Entry;
using QuotaEntityPart = protocol::AlterClientQuotasRequest::Entity;
using QuotaOp = protocol::AlterClientQuotasRequest::Op;

// If a type is named twice, the last name counts.
metadata::QuotaEntity entity_of_change(const QuotaChange& change) {
  metadata::QuotaEntity entity;
  for (const QuotaEntityPart& part : change.entity) entity.parts[part.entity_type] = part.entity_name;
  return entity;
}

// Kafka keeps the parts of an entity in a hash map, whose order decides which of several errors it reports.
std::vector<QuotaEntityPart> parts_in_kafka_order(const QuotaChange& change) {
  metadata::QuotaEntity entity = entity_of_change(change);
  std::vector<QuotaEntityPart> parts;
  for (const QuotaEntityPart& part : change.entity) {
    if (auto node = entity.parts.extract(part.entity_type)) parts.push_back({node.key(), node.mapped()});
  }
  order_as_java(
      parts, [](const QuotaEntityPart& part) { return java_hash_code(part.entity_type); }, change.entity.size());
  return parts;
}

metadata::Refusal duplicate_entity_error(const std::vector<QuotaEntityPart>& parts) {
  std::string text;
  for (const QuotaEntityPart& part : parts) {
    text += fmt::format("{}{}={}", text.empty() ? "" : ", ", part.entity_type, part.entity_name.value_or("null"));
  }
  return metadata::invalid_request(fmt::format("Ignoring duplicate entity ClientQuotaEntity(entries={{{}}})", text));
}

std::optional<metadata::Refusal> check_quota_entity(const std::vector<QuotaEntityPart>& parts,
                                                    const std::set<std::string>& known_hosts) {
  if (parts.empty()) return metadata::invalid_request("Invalid empty client quota entity");
  for (const auto& [type, name] : parts) {
    if (type != kUserEntity && type != kClientIdEntity && type != kIpEntity) {
      return metadata::invalid_request("Unhandled client quota entity type: " + type);
    }
    if (name && name->empty()) return metadata::invalid_request(fmt::format("Empty {} not supported", type));
  }
  const auto ip = std::ranges::find(parts, kIpEntity, &QuotaEntityPart::entity_type);
  if (ip == parts.end()) return std::nullopt;
  if (parts.size() > 1) {
    // The missing space is Kafka's.
    return metadata::invalid_request(
        "Invalid quota entity combination, IP entity shouldnot be combined with User or ClientId");
  }
  const std::optional<std::string>& name = ip->entity_name;
  if (!name || canonical_ip_address(*name) || known_hosts.contains(*name)) return std::nullopt;
  return metadata::invalid_request(*name + " is not a valid IP or resolvable host.");
}

std::optional<metadata::Refusal> check_quota_value(const metadata::QuotaEntity& entity, const QuotaOp& op) {
  constexpr double kMaxFraction = 1e-6;
  const bool is_ip = entity.parts.contains(kIpEntity);
  const bool is_known = is_ip ? op.key == kConnectionRateKey : std::ranges::count(kClientQuotaKeys, op.key) > 0;
  if (!is_known) return metadata::invalid_request("Invalid configuration key " + op.key);
  if (!std::isfinite(op.value))
    return metadata::invalid_request(fmt::format("Quota {} must be a finite number", op.key));
  if (op.value <= 0) return metadata::invalid_request(fmt::format("Quota {} must be greater than 0", op.key));
  const bool is_byte_rate = op.key == kClientQuotaKeys[index_of(QuotaType::produce)] ||
                            op.key == kClientQuotaKeys[index_of(QuotaType::fetch)];
  if (!is_ip && !is_byte_rate) return std::nullopt;
  if (op.value > (is_ip ? INT32_MAX : static_cast<double>(INT64_MAX))) {
    return metadata::invalid_request(
        fmt::format("Proposed value for {} is too large for {}.", op.key, is_ip ? "an INT" : "a LONG"));
  }
  if (std::fmod(op.value, 1) > kMaxFraction)
    return metadata::invalid_request(op.key + " cannot be a fractional value.");
  return std::nullopt;
}

bool has_duplicate_quota_key(const QuotaChange& change) {
  std::set<std::string_view> keys;
  return !std::ranges::all_of(change.ops, [&](const QuotaOp& op) { return keys.insert(op.key).second; });
}

// Appends the records of one entity, unless it has an error. An operation that changes nothing has no record.
std::optional<metadata::Refusal> change_quotas(const metadata::Image& image, const metadata::QuotaEntity& entity,
                                               const QuotaChange& change,
                                               std::vector<metadata::MetadataRecord>& records) {
  const std::vector<QuotaOp> ops =
      in_java_order(change.ops, [](const QuotaOp& op) { return java_hash_code(op.key); }, change.ops.size());
  for (const QuotaOp& op : ops) {
    if (op.remove) continue;
    if (auto error = check_quota_value(entity, op)) return error;
  }
  const auto stored = image.quotas.find(entity);
  for (const QuotaOp& op : ops) {
    const bool is_set = stored != image.quotas.end() && stored->second.contains(op.key);
    if (op.remove ? !is_set : is_set && stored->second.at(op.key) == op.value) continue;
    metadata::ClientQuotaRecord record;
    for (const auto& [type, name] : entity.parts) record.entity.push_back({type, name});
    record.key = op.key;
    record.value = op.remove ? 0 : op.value;
    record.remove = op.remove;
    records.push_back(metadata::record_for(image.metadata_version(), std::move(record)));
  }
  return std::nullopt;
}

protocol::AlterClientQuotasResponse::Entry quota_result(const std::vector<QuotaEntityPart>& parts,
                                                        const metadata::Refusal& outcome) {
  protocol::AlterClientQuotasResponse::Entry entry;
  entry.error_code = outcome.code;
  entry.error_message = outcome.message;
  for (const auto& [type, name] : parts) entry.entity.push_back({type, name});
  return entry;
}

}  // namespace

bool may_alter_quotas(const Exchange& request) {
  return authorise(request, Operation::alter_configs, Resource::cluster, kClusterResource) == Verdict::allowed;
}

std::set<std::string> quota_host_names(const protocol::AlterClientQuotasRequest& request) {
  std::set<std::string> names;
  for (const QuotaChange& change : request.entries) {
    for (const auto& [type, name] : change.entity) {
      if (type == kIpEntity && name && !name->empty() && !canonical_ip_address(*name)) names.insert(*name);
    }
  }
  return names;
}

std::set<std::string> resolvable_hosts(const std::set<std::string>& names, const HostResolver& resolve) {
  std::set<std::string> known;
  if (names.size() > kMaxQuotaHostNames) return known;
  for (const std::string& name : names) {
    if (resolve(name)) known.insert(name);
  }
  return known;
}

QuotaDecision decide_quota_changes(const metadata::Image& image, const protocol::AlterClientQuotasRequest& request,
                                   const std::set<std::string>& known_hosts) {
  if (quota_host_names(request).size() > kMaxQuotaHostNames) {
    const std::string message = fmt::format(
        "The request has more than {} IP entities that are not addresses. Send fewer at a time.", kMaxQuotaHostNames);
    return {{}, failure_response(request, protocol::ErrorCode::INVALID_REQUEST, message)};
  }
  QuotaDecision decision;
  auto& results = decision.response.entries;
  std::map<metadata::QuotaEntity, std::size_t> result_index;
  for (const QuotaChange& change : request.entries) {
    const metadata::QuotaEntity entity = entity_of_change(change);
    const std::vector<QuotaEntityPart> parts = parts_in_kafka_order(change);
    const auto [index, is_new] = result_index.emplace(entity, results.size());
    if (is_new) results.emplace_back();
    // As in Kafka, the first entry of a repeated entity takes effect although the entity is reported as failed.
    std::optional<metadata::Refusal> error;
    if (!is_new || has_duplicate_quota_key(change)) error = duplicate_entity_error(parts);
    if (!error) error = check_quota_entity(parts, known_hosts);
    if (!error) error = change_quotas(image, entity, change, decision.records);
    results[index->second] = quota_result(parts, error.value_or(metadata::Refusal{}));
    if (decision.records.size() > kMaxQuotaRecordsPerRequest) {
      return {{},
              failure_response(request, protocol::ErrorCode::POLICY_VIOLATION,
                               "Request parameters do not satisfy the configured policy.")};
    }
  }
  if (request.validate_only) decision.records.clear();
  return decision;
}

protocol::AlterClientQuotasResponse failure_response(const protocol::AlterClientQuotasRequest& request,
                                                     protocol::ErrorCode code, const std::string& message) {
  protocol::AlterClientQuotasResponse response;
  for (const QuotaChange& change : request.entries)
    response.entries.push_back(quota_result(change.entity, {code, message}));
  return response;
}

}  // namespace cordwood::broker
