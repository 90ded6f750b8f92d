// The lines of an export in JSON Lines or CSV. The names and the rules are those of `cordwood find`.
// Thread safety: pure functions.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "inspector/api.h"
#include "record/record.h"

namespace cordwood::inspector {

// Undoes the cuts that `shown` has for a page. Each part keeps one whole form: `decoded`, else `text`, else `hex`.
void restore_whole_parts(const record::RecordView& record, api::LogRecord& shown);

// Empty for JSON Lines.
std::string_view export_heading(api::ExportFormat format);

// The record must have been passed to restore_whole_parts().
void append_export_line(std::string& out, api::ExportFormat format, std::string_view topic, const api::Match& match);

// Appends the last line of a file that may lack matches.
void append_incomplete_line(std::string& out, api::ExportFormat format, std::span<const std::string> reasons);

}  // namespace cordwood::inspector
