// Compares the host that a client has asked for with the server's certificate, by Java's rules for HTTPS.
//
// OpenSSL's own check differs: it rejects a wildcard such as *.kafka, and accepts any common name, not only the last.
#pragma once

#include <optional>
#include <string>
#include <string_view>

struct x509_st;

namespace cordwood::security {

// An IP address must be among the alternative names. A name must match an alternative DNS name or, if there is none,
// the last common name. A * matches within the first label only. An IPv6 address may have brackets and a zone.
bool certificate_names_host(const x509_st& certificate, std::string_view host);

// Returns the name to send as SNI. There is none for an IP address (RFC 6066), or for a name with a character such as
// an underscore, for which a Java server ends the handshake.
std::optional<std::string> server_name_indication(std::string_view host);

}  // namespace cordwood::security
