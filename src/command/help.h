// command/help.h — what --help prints of a command of our own, and how it says that its words make no sense.
#pragma once

#include <string>

#include "command/command.h"

namespace cordwood::cli {

// Returns "  NAME  text\n", with `name` padded to `name_width` and `text` wrapped at `columns`.
std::string help_row(std::string_view name, std::size_t name_width, std::string_view text, std::size_t columns);

// Name, summary, usage, options, sub-commands, details.
std::string help_text(const Command& command, std::size_t columns);

// "; did you mean --topic?" for a misspelled option, otherwise an empty string.
std::string option_suggestion(const Grammar& grammar, const ParseMistake& mistake);

// "cordwood find: unknown option '--tpoic'; did you mean --topic?" and where the help is, on session.err.
void complain(const Command& command, const ParseMistake& mistake, Session& session);

// "cordwood find: MESSAGE" on session.err.
void complain(const Command& command, const Error& error, Session& session);

// Runs a command of our own: reads its words, prints the help that is asked for, tells mistakes and errors; else calls
// `body`, which answers the exit code. `failure` is the exit code for words and things that are wrong.
int run_own(const Command& command, const Words& words, Session& session, Result<int> (*body)(const Options&, Session&),
            int failure = 1);

}  // namespace cordwood::cli
