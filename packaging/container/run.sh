#!/bin/sh
# Starts the broker. The apache/kafka image has its start script at the same path, and compose files call it by name.
# As there, leading NAME=VALUE arguments set environment variables.
while :; do
  case ${1:-} in
    [!-]*=*) export "${1?}"; shift ;;
    *) exec /usr/bin/cordwood broker "$@" ;;
  esac
done
