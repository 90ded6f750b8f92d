// Reads Java's JKS key stores and trust stores. The format is described in docs/contributing/internals/tls.md.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "security/tls/stores/store_content.h"

namespace cordwood::security {

bool looks_like_jks(BytesView bytes);

Result<StoreContent> read_jks(BytesView bytes, const StorePasswords& passwords);

}  // namespace cordwood::security
