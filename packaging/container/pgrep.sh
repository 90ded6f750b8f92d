#!/bin/bash
# pgrep and pkill, which Debian's BusyBox lacks. Health checks for the apache/kafka image look for Kafka's JVM, so a
# broker also matches as the program `java` with the command line `java kafka.Kafka`.
program=${0##*/} signal=TERM full= exact= show= pick= count= parent= user=
if [[ $program == pkill && ${1:-} =~ ^-([0-9]+|[A-Z]{2,}[0-9]?)$ ]]; then
  signal=${1#-}
  shift
fi
usage() {
  echo "usage: pgrep [-aclnofx] [-P PARENT] [-u USER] PATTERN, or pkill [-SIGNAL] with the same options" >&2
  exit 2
}
while getopts aclnofxP:u: option; do
  case $option in
    a | l) show=$option ;;
    n | o) pick=$option ;;
    c) count=1 ;;
    f) full=1 ;;
    x) exact=1 ;;
    P) parent=$OPTARG ;;
    u) if [[ $OPTARG == *[!0-9]* ]]; then user=$(id -u "$OPTARG") || exit 2; else user=$OPTARG; fi ;;
    *) usage ;;
  esac
done
shift $((OPTIND - 1))
[[ $# == 1 || ($# == 0 && -n $parent$user) ]] || usage
pattern=${1:-.*}
[[ -z $exact ]] || pattern="^($pattern)\$"

found=() # Indexed by process id, which keeps it sorted.
for directory in /proc/[0-9]*; do
  pid=${directory#/proc/}
  [[ $pid != "$$" ]] || continue
  { read -r name <"$directory/comm" && mapfile -d '' words <"$directory/cmdline"; } 2>/dev/null || continue
  [[ -z $parent ]] || grep -qs "^PPid:.$parent\$" "$directory/status" || continue
  [[ -z $user ]] || grep -qs "^Uid:.$user[^0-9]" "$directory/status" || continue
  if [[ -n $full ]]; then own=${words[*]:-$name} kafka="java kafka.Kafka"; else own=$name kafka=java; fi
  [[ $name == kafka-server-st* || ($name == cordwood && ${words[1]:--} =~ ^(-|broker$|server-start$)) ]] || kafka=$own
  [[ $own =~ $pattern || $kafka =~ $pattern ]] || continue
  case $show in
    a) found[pid]="$pid ${words[*]}" ;;
    l) found[pid]="$pid $name" ;;
    *) found[pid]=$pid ;;
  esac
done

pids=("${!found[@]}")
[[ -z $count ]] || echo "${#pids[@]}"
((${#pids[@]} > 0)) || exit 1
[[ $pick != o ]] || pids=("${pids[0]}")
[[ $pick != n ]] || pids=("${pids[-1]}")
if [[ $program == pkill ]]; then
  kill "-$signal" "${pids[@]}"
elif [[ -z $count ]]; then
  for pid in "${pids[@]}"; do echo "${found[pid]}"; done
fi
