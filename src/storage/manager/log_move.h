// LogCopy and mark_unfinished(), for code that moves logs between log directories.
#pragma once

#include "storage/log/maintenance/log_copy.h"
