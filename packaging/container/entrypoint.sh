#!/bin/bash
# Runs the container's command. Options without a command, such as `--topic orders:3`, go to the broker.
case ${1:--} in
  -*) exec cordwood broker "$@" ;;
  *) exec "$@" ;;
esac
