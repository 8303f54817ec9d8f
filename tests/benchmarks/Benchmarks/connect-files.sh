#!/usr/bin/env bash
# Copies a file of 1,000,000 lines through a topic, with the file connectors of Milena and with those of Kafka's own worker, each on a node of its own.
# usage: KAFKA_LIBS=FOLDER tests/benchmarks/Benchmarks/connect-files.sh [LINES]
# Prints seconds, CPU seconds and peak memory: of the node, and of the worker where that is a process of its own.
set -euo pipefail
cd "$(dirname "$0")/../../.."
lines=${1:-1000000}
milena=src/Node/bin/Release/net11.0/milena
[ -x "$milena" ] || { echo "Build first: dotnet build Cluster.sln -c Release" >&2; exit 2; }
folder=$(mktemp -d)
started=()
cleanup() { kill "${started[@]}" 2>/dev/null || true; wait 2>/dev/null || true; rm -rf "$folder"; }
trap cleanup EXIT
seq -f 'line %.0f of a file that is copied through a topic, with some text so that it is as long as a line of a log' "$lines" > "$folder/in.txt"
size=$(stat -c %s "$folder/in.txt")
port() { python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])'; }
cpu() { awk -v hz="$(getconf CLK_TCK)" '{ sub(/^.*\) /, ""); print ($12 + $13) / hz }' "/proc/$1/stat"; }
peak() { awk '/VmHWM/ { print int($2 / 1024) }' "/proc/$1/status"; }
until_answers() { for _ in $(seq 600); do curl -sf "$1" >/dev/null && return; sleep 0.1; done; echo "$1 does not answer." >&2; exit 1; }

# copy NAME CONNECT-URL PID...
copy() {
  local name=$1 url=$2 out="$folder/$1.txt" before=() begin end
  shift 2
  until_answers "$url/connectors"
  for pid in "$@"; do before+=("$(cpu "$pid")"); done
  begin=$(date +%s.%N)
  local format='"key.converter": "org.apache.kafka.connect.storage.StringConverter", "value.converter": "org.apache.kafka.connect.storage.StringConverter"'
  curl -sf -H 'Content-Type: application/json' "$url/connectors" -o /dev/null -d "{\"name\": \"in\", \"config\": {\"connector.class\": \"FileStreamSource\", \"file\": \"$folder/in.txt\", \"topic\": \"lines\", $format}}"
  curl -sf -H 'Content-Type: application/json' "$url/connectors" -o /dev/null -d "{\"name\": \"out\", \"config\": {\"connector.class\": \"FileStreamSink\", \"file\": \"$out\", \"topics\": \"lines\", $format}}"
  for _ in $(seq 3000); do
    [ "$(stat -c %s "$out" 2>/dev/null || echo 0)" -ge "$size" ] && break
    sleep 0.1
  done
  end=$(date +%s.%N)
  cmp "$folder/in.txt" "$out"
  local i=0
  for pid in "$@"; do
    awk -v name="$name" -v t="$end" -v b="$begin" -v cpu="$(cpu "$pid")" -v was="${before[$i]}" -v mb="$(peak "$pid")" -v what="$(ps -o comm= -p "$pid")" \
      'BEGIN { printf "%-7s %-7s %6.1f s  %6.1f CPU s  %5d MB\n", name, what, t - b, cpu - was, mb }'
    i=$((i + 1))
  done
}

connect=$(port)
"$milena" --data "$folder/a" --listen "127.0.0.1:$(port)" --registry-listen none --rest-listen none --connect-listen "127.0.0.1:$connect" > "$folder/a.log" 2>&1 &
started+=($!)
copy milena "http://127.0.0.1:$connect" "${started[0]}"
kill "${started[0]}"; wait "${started[0]}" || true

broker=$(port) connect=$(port)
"$milena" --data "$folder/b" --listen "127.0.0.1:$broker" --roles broker > "$folder/b.log" 2>&1 &
started+=($!)
cat > "$folder/worker.properties" <<SETTINGS
bootstrap.servers=127.0.0.1:$broker
group.id=connect-cluster
listeners=http://127.0.0.1:$connect
key.converter=org.apache.kafka.connect.storage.StringConverter
value.converter=org.apache.kafka.connect.storage.StringConverter
config.storage.topic=connect-configs
config.storage.replication.factor=1
offset.storage.topic=connect-offsets
offset.storage.replication.factor=1
status.storage.topic=connect-status
status.storage.replication.factor=1
SETTINGS
java -cp "${KAFKA_LIBS:?names no folder of jars}/*" org.apache.kafka.connect.cli.ConnectDistributed "$folder/worker.properties" > "$folder/worker.log" 2>&1 &
started+=($!)
copy kafka "http://127.0.0.1:$connect" "${started[1]}" "${started[2]}"
