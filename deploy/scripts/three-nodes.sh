#!/bin/sh
# Starts a cluster of three nodes on this machine. Ctrl-C stops it. Data goes to FOLDER (default: three-nodes).
# usage: deploy/scripts/three-nodes.sh [FOLDER]
# Environment: MILENA is the program. PORT (9092), CLUSTER_PORT (4053), HEALTH_PORT (9404), REGISTRY_PORT (8081), REST_PORT (8082), CONNECT_PORT (8083), SQL_PORT (8088) and CONSOLE_PORT (9021) are
# the first node's ports for clients, nodes, health, the schema registry, the REST proxy, connectors, SQL and the console. The other nodes serve the last five at ports that are 10 and 20 higher.
# Takes node 1 out of service before a stop, and back into service:
#   curl -X POST http://127.0.0.1:9404/drain
#   curl -X DELETE http://127.0.0.1:9404/drain
set -eu
here=$(dirname "$0")
program=${MILENA:-$here/../../src/Node/bin/Release/net11.0/milena}
folder=${1:-three-nodes}
port=${PORT:-9092}
cluster=${CLUSTER_PORT:-4053}
health=${HEALTH_PORT:-9404}
registry=${REGISTRY_PORT:-8081}
rest=${REST_PORT:-8082}
connect=${CONNECT_PORT:-8083}
sql=${SQL_PORT:-8088}
console=${CONSOLE_PORT:-9021}
join="127.0.0.1:$cluster,127.0.0.1:$((cluster + 2)),127.0.0.1:$((cluster + 4))"
nodes=""
stop() { kill $nodes 2>/dev/null || true; }
trap stop INT TERM
for id in 1 2 3; do
  "$program" start --config "$here/../../config/cluster/node.conf" --node-id "$id" --data "$folder/$id" \
    --listen "127.0.0.1:$((port + id - 1))" --cluster-listen "127.0.0.1:$((cluster + 2 * (id - 1)))" \
    --metrics-listen "127.0.0.1:$((health + id - 1))" --registry-listen "127.0.0.1:$((registry + 10 * (id - 1)))" \
    --rest-listen "127.0.0.1:$((rest + 10 * (id - 1)))" --connect-listen "127.0.0.1:$((connect + 10 * (id - 1)))" \
    --sql-listen "127.0.0.1:$((sql + 10 * (id - 1)))" --console-listen "127.0.0.1:$((console + 10 * (id - 1)))" --join "$join" &
  nodes="$nodes $!"
done
# The cluster works without a node that was killed. With exit code 2 a node refuses its settings; the others would wait for it for ever, so all stop.
refused=0
while [ -n "$nodes" ] && [ $refused = 0 ]; do
  sleep 1
  running=""
  for node in $nodes; do
    if kill -0 "$node" 2>/dev/null; then running="$running $node"
    elif wait "$node"; then :
    elif [ $? = 2 ]; then refused=2
    fi
  done
  nodes=$running
done
stop
wait
exit $refused
