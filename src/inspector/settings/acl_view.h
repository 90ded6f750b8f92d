// Lists the ACLs of a metadata image, which on every broker has those of the whole cluster.
//
// Thread safety: a pure function.
#pragma once

#include <string_view>

#include "broker/metadata/image.h"
#include "inspector/api.h"
#include "inspector/paging.h"

namespace cordwood::inspector {

// An ACL matches if any of its fields contains `search`, in any case.
api::AclPage view_acls(const broker::metadata::Image& image, std::string_view search, const Page& page);

}  // namespace cordwood::inspector
