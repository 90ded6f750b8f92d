#!/bin/bash
# Starts the broker. The apache/kafka image has its start script at the same path, and compose files call it by name.
# As there, leading NAME=VALUE arguments set environment variables. `export` would reject a name with a hyphen.
variables=()
while [[ ${1:-} == [!-]*=* ]]; do
  variables+=("$1")
  shift
done
exec /usr/bin/env "${variables[@]}" /usr/bin/cordwood broker "$@"
