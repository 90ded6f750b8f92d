// The checks that a listener's new certificates must pass before they replace the old ones. Pure functions.
#pragma once

#include "base/result.h"
#include "base/types.h"
#include "security/settings.h"
#include "security/tls/tls_context.h"

namespace cordwood::broker {

// As in Kafka, the new key store must keep the subjects (unless ssl.allow.dn.changes is set) and the alternative names
// (unless ssl.allow.san.changes is set), and a store can be neither added nor removed. Unlike in Kafka, a certificate
// that is new must be valid at `now`. `settings` are the listener's new ones.
Result<void> check_certificate_change(const security::TlsCertificates& before, const security::TlsCertificates& after,
                                      const security::Settings& settings, TimestampMs now);

}  // namespace cordwood::broker
