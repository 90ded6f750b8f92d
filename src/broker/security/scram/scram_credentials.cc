#include "broker/security/scram/scram_credentials.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "broker/authorizer.h"
#include "broker/exchange.h"
#include "security/sasl/scram.h"

namespace cordwood::broker {
namespace scram_credentials_parts {
namespace {

using AlterRequest = protocol::AlterUserScramCredentialsRequest;
using AlterResponse = protocol::AlterUserScramCredentialsResponse;
using DescribeResponse = protocol::DescribeUserScramCredentialsResponse;
using metadata::Refusal;
using protocol::ErrorCode;

constexpr std::int16_t kScramRecordsFrom = 11;  // metadata.version 3.5-IV2
// The salt is the only field of the record that the protocol does not bound, and Kafka reads no batch above 8 MiB.
constexpr std::size_t kMaxScramSaltBytes = 64 * KiB;

// The texts of the errors are Kafka's, because kafka-configs prints them.
std::optional<Refusal> check_name(const metadata::Image& image, const std::string& name, std::int8_t mechanism) {
  if (image.metadata_version() < kScramRecordsFrom) {
    return Refusal{ErrorCode::UNSUPPORTED_VERSION, "The current metadata.version does not support SCRAM"};
  }
  if (name.empty()) return Refusal{ErrorCode::UNACCEPTABLE_CREDENTIAL, "Username must not be empty"};
  if (!security::scram_mechanism_numbered(mechanism)) {
    return Refusal{ErrorCode::UNSUPPORTED_SASL_MECHANISM, "Unknown SCRAM mechanism"};
  }
  return std::nullopt;
}

std::optional<Refusal> check(const metadata::Image& image, const AlterRequest::Deletion& deletion) {
  if (std::optional<Refusal> error = check_name(image, deletion.name, deletion.mechanism)) return error;
  if (image.scram.contains({deletion.name, deletion.mechanism})) return std::nullopt;
  return Refusal{ErrorCode::RESOURCE_NOT_FOUND, "Attempt to delete a user credential that does not exist"};
}

std::optional<Refusal> check(const metadata::Image& image, const AlterRequest::Upsertion& upsertion) {
  if (std::optional<Refusal> error = check_name(image, upsertion.name, upsertion.mechanism)) return error;
  if (upsertion.iterations < security::kMinScramIterations) {
    return Refusal{ErrorCode::UNACCEPTABLE_CREDENTIAL, "Too few iterations"};
  }
  if (upsertion.iterations > security::kMaxScramIterations) {
    return Refusal{ErrorCode::UNACCEPTABLE_CREDENTIAL, "Too many iterations"};
  }
  if (upsertion.salt.size() > kMaxScramSaltBytes) {
    return Refusal{ErrorCode::UNACCEPTABLE_CREDENTIAL, "The salt is longer than 64 KiB"};
  }
  // Kafka reports the exception of Java's HMAC.
  if (upsertion.salted_password.empty()) return Refusal{ErrorCode::UNKNOWN_SERVER_ERROR, std::nullopt};
  return std::nullopt;
}

metadata::RecordBody record_body(const AlterRequest::Deletion& deletion) {
  metadata::RemoveUserScramCredentialRecord record;
  record.name = deletion.name;
  record.mechanism = deletion.mechanism;
  return record;
}

metadata::RecordBody record_body(const AlterRequest::Upsertion& upsertion) {
  security::ScramCredential credential =
      security::scram_credential_from_salted(static_cast<security::ScramMechanism>(upsertion.mechanism),
                                             upsertion.salted_password, upsertion.salt, upsertion.iterations);
  metadata::UserScramCredentialRecord record;
  record.name = upsertion.name;
  record.mechanism = upsertion.mechanism;
  record.salt = std::move(credential.salt);
  record.stored_key = std::move(credential.stored_key);
  record.server_key = std::move(credential.server_key);
  record.iterations = credential.iterations;
  return record;
}

// The outcome for each user. The first error of a user stands.
using Outcomes = std::map<std::string, std::optional<Refusal>>;

template <class Change>
void check_all(const metadata::Image& image, const std::vector<Change>& changes, Outcomes& outcomes) {
  for (const Change& change : changes) {
    const auto [outcome, is_first] = outcomes.try_emplace(change.name);
    if (is_first) {
      outcome->second = check(image, change);
    } else if (!outcome->second) {
      outcome->second =
          Refusal{ErrorCode::DUPLICATE_RESOURCE, "A user credential cannot be altered twice in the same request"};
    }
  }
}

template <class Change>
void add_records(const metadata::Image& image, const std::vector<Change>& changes, const Outcomes& outcomes,
                 std::vector<metadata::MetadataRecord>& records) {
  for (const Change& change : changes) {
    if (!outcomes.at(change.name))
      records.push_back(metadata::record_for(image.metadata_version(), record_body(change)));
  }
}

void add_result(AlterResponse& response, const std::string& user, const Refusal& outcome) {
  AlterResponse::Result& result = response.results.emplace_back();
  result.user = user;
  result.error_code = outcome.code;
  result.error_message = outcome.message;
}

DescribeResponse::Result describe_user(const metadata::Image& image, const std::string& user, bool is_repeated) {
  DescribeResponse::Result result;
  result.user = user;
  result.error_message = "";
  if (is_repeated) {
    result.error_code = ErrorCode::DUPLICATE_RESOURCE;
    result.error_message = "Cannot describe SCRAM credentials for the same user twice in a single request: " + user;
    return result;
  }
  for (auto at = image.scram.lower_bound({user, INT8_MIN}); at != image.scram.end() && at->first.first == user; ++at) {
    result.credential_infos.push_back({at->first.second, at->second.iterations});
  }
  if (result.credential_infos.empty()) {
    result.error_code = ErrorCode::RESOURCE_NOT_FOUND;
    result.error_message = "Attempt to describe a user credential that does not exist: " + user;
  }
  return result;
}

}  // namespace
}  // namespace scram_credentials_parts

std::optional<protocol::DescribeUserScramCredentialsResponse> deny_unless_authorized(
    const Exchange& exchange, const protocol::DescribeUserScramCredentialsRequest& request) {
  if (authorise(exchange, Operation::describe, Resource::cluster, kClusterResource) == Verdict::allowed) {
    return std::nullopt;
  }
  protocol::DescribeUserScramCredentialsResponse response;
  response.error_code = protocol::ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
  // Kafka adds a result without a name for each user.
  response.results.resize(request.users ? request.users->size() : 0);
  for (auto& result : response.results) result.error_code = response.error_code;
  return response;
}

std::optional<protocol::AlterUserScramCredentialsResponse> deny_unless_authorized(
    const Exchange& exchange, const protocol::AlterUserScramCredentialsRequest& request) {
  if (authorise(exchange, Operation::alter, Resource::cluster, kClusterResource) == Verdict::allowed) {
    return std::nullopt;
  }
  return scram_error_response(request,
                              {protocol::ErrorCode::CLUSTER_AUTHORIZATION_FAILED, "Cluster authorization failed."});
}

protocol::DescribeUserScramCredentialsResponse describe_scram_credentials(
    const metadata::Image& image, const protocol::DescribeUserScramCredentialsRequest& request) {
  std::map<std::string, bool> is_repeated;
  if (request.users && !request.users->empty()) {
    for (const auto& user : *request.users) {
      const auto [entry, is_first] = is_repeated.try_emplace(user.name);
      entry->second = !is_first;
    }
  } else {
    for (const auto& [user_and_mechanism, credential] : image.scram) is_repeated.try_emplace(user_and_mechanism.first);
  }
  protocol::DescribeUserScramCredentialsResponse response;
  response.error_message = "";
  for (const auto& [user, repeated] : is_repeated) {
    response.results.push_back(scram_credentials_parts::describe_user(image, user, repeated));
  }
  return response;
}

ScramAlteration decide_scram_alteration(const metadata::Image& image,
                                        const protocol::AlterUserScramCredentialsRequest& request) {
  namespace parts = scram_credentials_parts;
  parts::Outcomes outcomes;
  parts::check_all(image, request.deletions, outcomes);
  parts::check_all(image, request.upsertions, outcomes);
  ScramAlteration alteration;
  parts::add_records(image, request.deletions, outcomes, alteration.records);
  parts::add_records(image, request.upsertions, outcomes, alteration.records);
  for (const auto& [user, error] : outcomes) {
    parts::add_result(alteration.response, user, error.value_or(metadata::Refusal{}));
  }
  return alteration;
}

protocol::AlterUserScramCredentialsResponse scram_error_response(
    const protocol::AlterUserScramCredentialsRequest& request, const metadata::Refusal& error) {
  std::set<std::string> users;
  for (const auto& deletion : request.deletions) users.insert(deletion.name);
  for (const auto& upsertion : request.upsertions) users.insert(upsertion.name);
  protocol::AlterUserScramCredentialsResponse response;
  for (const std::string& user : users) scram_credentials_parts::add_result(response, user, error);
  return response;
}

}  // namespace cordwood::broker
