# Part of ./dev and .ci/run: passing an interruption on to a running command.

# interruptible PROGRAM [ARGUMENT...]: on SIGINT or SIGTERM, ends the program, waits for it and exits.
# The program runs in the background, because bash delays a trap until a foreground command has finished.
interruptible() {
  local status=0
  # A background job would otherwise ignore these signals, and so would the programs under test.
  env --default-signal=INT,QUIT "$@" &
  trap "end_and_exit $! 130" INT
  trap "end_and_exit $! 143" TERM
  wait $! || status=$?
  trap - INT TERM
  return "$status"
}

# end_and_exit PID STATUS
end_and_exit() {
  trap '' INT TERM
  kill "$1" 2>/dev/null || true
  wait "$1" || true
  exit "$2"
}
