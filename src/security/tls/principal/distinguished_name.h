// Prints X.500 names as Java does, because ACLs and mapping rules that were written for Kafka contain that text.
#pragma once

#include <openssl/types.h>

#include <string>

namespace cordwood::security {

// Returns what X500Principal.getName() returns: RFC 2253, with the last component first. Only CN, C, L, ST, O, OU,
// STREET, DC and UID have keywords. Any other attribute, such as an e-mail address, is printed as its OID and the
// hexadecimal DER encoding of its value. The result may contain control characters.
std::string distinguished_name(const X509_NAME& name);

// Returns the text of a value in a name as UTF-8.
std::string name_value_text(const ASN1_STRING& value);

}  // namespace cordwood::security
