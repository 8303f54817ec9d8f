#!/bin/bash
# Replaces the program of a running cluster on this machine, node after node, while clients go on. Data, settings and logs stay where they are.
# usage: deploy/scripts/rolling-upgrade.sh OLD NEW
# OLD and NEW are programs or their folders: unpacked archives, installed packages or builds. After a package was installed over OLD, name it twice.
# Every node that runs OLD is stopped when GET /health/safe-to-restart allows it, and started as NEW with the same arguments, variables and folder.
# The next one follows when it is ready. Nodes need --metrics-listen, or its setting. OLD must be release 0.5.0 or later, and NEW no earlier one.
# Environment: TIMEOUT_SECONDS, or PATIENCE, is how long each wait may take (600).
# Nodes that a service manager runs: docs/operate/upgrade.md.
set -euo pipefail
if [ $# != 2 ]; then sed -n '3,4p' "$0" >&2; exit 2; fi
timeout=${TIMEOUT_SECONDS:-${PATIENCE:-600}}

fail() { echo "rolling-upgrade: $*" >&2; exit 1; }

# A package's program lib/milena is started by the script beside lib, which gives it the package's own .NET.
launcher_of() {
  local package=${1%/lib/milena}
  if [ -d "$package/runtime" ] && [ -f "$package/milena" ]; then echo "$package/milena"; else echo "$1"; fi
}

program_at() {
  local path=$1
  [ ! -d "$path" ] || path=$path/milena
  path=$(realpath -e -- "$path") && launcher_of "$path"
}

old=$(program_at "$1") || exit 2
new=$(program_at "$2") || exit 2
[ -f "$new" ] && [ -x "$new" ] || fail "$new is no program."

# Empty for a process that has ended, even while its parent has not noticed yet. Linux marks a file that a package has replaced as deleted.
program_of() {
  local path
  path=$(readlink "/proc/$1/exe" 2>/dev/null) || true
  launcher_of "${path% (deleted)}"
}

# The address of a node's health, from its arguments, else its variables, else its configuration file.
health_of() {
  local address="" before="" file="" one
  for one in "${variables[@]}"; do case $one in MILENA_METRICS_LISTEN=*) address=${one#*=} ;; esac; done
  for one in "${arguments[@]}"; do
    case $before in --metrics-listen) address=$one ;; --config) file=$one ;; esac
    case $one in --metrics-listen=* | milena.metrics-listen=*) address=${one#*=} ;; --config=*) file=${one#*=} ;; esac
    before=$one
  done
  if [ -z "$address" ] && [ -n "$file" ]; then
    address=$(cd "$folder" && sed -nE 's/^([^#]*[ .{,])?metrics-listen *[=:] *"?([^"[:space:],}]*).*/\2/p' "$file" | tail -1)
  fi
  [ "$address" != none ] || address=""
  echo "${address/#:/127.0.0.1:}"
}

# Asks a node until it says yes. What it said last tells why it did not.
wait_for() {
  local pid=$1 url=http://$2 end=$((SECONDS + timeout)) said=""
  until said=$(curl --silent --show-error --max-time 10 --write-out ' %{http_code}' "$url" 2>&1) && [ "${said##* }" = 200 ]; do
    [ -n "$(program_of "$pid")" ] || fail "Process $pid has ended. Its log says why. The nodes that are left have not been touched."
    [ $SECONDS -lt $end ] || fail "$url does not allow it after $timeout s: $said"
    sleep 0.5
  done
}

release_of() {
  [[ $("$1" --version 2>&1) =~ [0-9]+\.[0-9]+\.[0-9]+ ]] || fail "$1 does not run here, or does not print its version. No node has been touched."
  echo "${BASH_REMATCH[0]}"
}

is_at_least() { printf '%s\n' "$2" "$1" | sort --version-sort --check=quiet; }

# Opens an output of a running process again, to go on writing where it wrote.
reopen() {
  if [ -p "$1" ]; then exec {output}<>"$1"; else exec {output}>>"$1"; fi
}

nodes=()
for process in /proc/[0-9]*; do
  [ "$(program_of "${process#/proc/}")" = "$old" ] || continue
  # The same program also runs commands, such as a consumer's.
  mapfile -d '' -t arguments 2>/dev/null <"$process/cmdline" || continue
  case ${arguments[1]:-start} in start | -*) nodes+=("${process#/proc/}") ;; esac
done
[ ${#nodes[@]} -gt 0 ] || fail "No node on this machine runs $old."

# After a package was installed over OLD, both name the new release. The nodes then refuse a peer that is too old.
old_release=$(release_of "$old") || exit 1
new_release=$(release_of "$new") || exit 1
is_at_least "$old_release" 0.5.0 ||
  fail "$old is release $old_release, and a rolling upgrade starts from 0.5.0. Upgrade to 0.5.0 first, or stop all nodes: see docs/operate/upgrade.md."
is_at_least "$new_release" "$old_release" || fail "$new is release $new_release, and the nodes run $old_release. Downgrades are not supported."

for pid in "${nodes[@]}"; do
  mapfile -d '' -t arguments <"/proc/$pid/cmdline"
  # Without the variable by which the old package's launcher has named its .NET.
  mapfile -d '' -t variables < <(grep -zvxF "DOTNET_ROOT=$(dirname "$old")/runtime" "/proc/$pid/environ")
  folder=$(readlink "/proc/$pid/cwd")
  [ -d "$folder" ] || fail "The working folder of process $pid is gone, so it cannot be started there again."
  files=$(awk '/^Max open files/ { print $4 }' "/proc/$pid/limits")
  (ulimit -n "$files") 2>/dev/null || fail "Process $pid may have $files files open, and this shell cannot start one that may: run it as the user that starts nodes."
  health=$(health_of)
  [ -n "$health" ] || fail "Process $pid has no --metrics-listen, so it cannot be asked whether a restart is safe."
  { reopen "/proc/$pid/fd/1" && out=$output && reopen "/proc/$pid/fd/2" && errors=$output; } 2>/dev/null ||
    fail "The log of process $pid belongs to a service manager, which has to restart it: see docs/operate/upgrade.md."
  env -i "${variables[@]}" "$new" --help >/dev/null || fail "$new does not run here. Process $pid has not been touched."
  wait_for "$pid" "$health/health/safe-to-restart"
  kill -TERM "$pid"
  end=$((SECONDS + timeout))
  while [ -n "$(program_of "$pid")" ]; do
    [ $SECONDS -lt $end ] || fail "Process $pid does not stop within $timeout s."
    sleep 0.1
  done
  (ulimit -n "$files" && cd "$folder" && exec setsid env -i "${variables[@]}" "$new" "${arguments[@]:1}") </dev/null >&"$out" 2>&"$errors" {out}>&- {errors}>&- &
  started=$!
  exec {out}>&- {errors}>&-
  wait_for "$started" "$health/health/ready"
  echo "Process $pid is replaced by $started, with health at $health."
done
echo "${#nodes[@]} nodes run $new."
