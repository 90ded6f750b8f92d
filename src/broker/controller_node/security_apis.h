// The handlers of a ControllerNode that change ACLs, quotas, SCRAM credentials and delegation tokens.
//
// Thread safety: the controller's executor only.
#pragma once

#include "broker/controller_node/controller_apis.h"
#include "broker/exchange.h"
#include "broker/metadata/image.h"
#include "protocol/messages/alter_client_quotas.h"
#include "protocol/messages/alter_user_scram_credentials.h"
#include "protocol/messages/create_acls.h"
#include "protocol/messages/create_delegation_token.h"
#include "protocol/messages/delete_acls.h"
#include "protocol/messages/expire_delegation_token.h"
#include "protocol/messages/renew_delegation_token.h"

namespace cordwood::broker::controller_node {

void serve(const Services& services, const metadata::Image& image, Exchange exchange,
           const protocol::CreateAclsRequest& request);
void serve(const Services& services, const metadata::Image& image, Exchange exchange,
           const protocol::DeleteAclsRequest& request);
void serve(const Services& services, const metadata::Image& image, Exchange exchange,
           const protocol::AlterClientQuotasRequest& request);
void serve(const Services& services, const metadata::Image& image, Exchange exchange,
           const protocol::AlterUserScramCredentialsRequest& request);
void serve(const Services& services, const metadata::Image& image, Exchange exchange,
           const protocol::CreateDelegationTokenRequest& request);
void serve(const Services& services, const metadata::Image& image, Exchange exchange,
           const protocol::RenewDelegationTokenRequest& request);
void serve(const Services& services, const metadata::Image& image, Exchange exchange,
           const protocol::ExpireDelegationTokenRequest& request);

}  // namespace cordwood::broker::controller_node
