// The decisions behind DescribeUserScramCredentials and AlterUserScramCredentials (KIP-554).
//
// Thread safety: pure functions.
#pragma once

#include <optional>
#include <vector>

#include "broker/metadata/controller/placement.h"
#include "broker/metadata/image.h"
#include "broker/metadata/metadata_record.h"
#include "protocol/messages/alter_user_scram_credentials.h"
#include "protocol/messages/describe_user_scram_credentials.h"

namespace cordwood::broker {

class Exchange;

// Each returns the response for a principal that lacks the permission, or nothing if the request is allowed.
std::optional<protocol::DescribeUserScramCredentialsResponse> deny_unless_authorized(
    const Exchange& exchange, const protocol::DescribeUserScramCredentialsRequest& request);
std::optional<protocol::AlterUserScramCredentialsResponse> deny_unless_authorized(
    const Exchange& exchange, const protocol::AlterUserScramCredentialsRequest& request);

// The response names mechanisms and iteration counts, and never a key or a salt.
protocol::DescribeUserScramCredentialsResponse describe_scram_credentials(
    const metadata::Image& image, const protocol::DescribeUserScramCredentialsRequest& request);

struct ScramAlteration {
  std::vector<metadata::MetadataRecord> records;
  protocol::AlterUserScramCredentialsResponse response;  // valid once the records are committed
};

// Each user's change succeeds or fails by itself. As in Kafka, a request may name a user only once, even for different
// mechanisms.
ScramAlteration decide_scram_alteration(const metadata::Image& image,
                                        const protocol::AlterUserScramCredentialsRequest& request);

// Fails every user of the request with one error.
protocol::AlterUserScramCredentialsResponse scram_error_response(
    const protocol::AlterUserScramCredentialsRequest& request, const metadata::Refusal& error);

}  // namespace cordwood::broker
