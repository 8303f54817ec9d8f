# A cluster of three nodes in containers on one machine. Build the image, then start the cluster:
#   docker build -f deploy/image/Dockerfile -t milena .
#   docker compose -f deploy/compose/compose.yaml up
# Clients on this machine connect to localhost:9092, 9093 or 9094, clients in containers of the same network to node1:19092.
# http://localhost:9404/health/ready (9405, 9406) shows whether a node serves clients, /health/safe-to-restart whether it can be stopped.
# The schema registry is at http://localhost:8081, the REST proxy at http://localhost:8082, connectors at http://localhost:8083, SQL at http://localhost:8088 and the
# console at http://localhost:9021, all on the first node; containers reach them on every node.
# psql -h localhost -p 15432 asks SQL too. The port is not 5432, so that a PostgreSQL server can run on this machine.
# All ports are published on this machine only, because none asks for a password.

# Volumes are named after the project. Existing clusters have this name, so it must not change.
name: deploy

x-node: &node
  image: ${MILENA_IMAGE:-milena:latest}
  entrypoint: milena
  environment:
    MILENA_ALLOW_OPEN_LISTENERS: "true"
    # Browsers are served only under localhost, IP addresses and these names, so that a web page cannot use the published ports.
    MILENA_HTTP_ALLOWED_HOSTS: node1,node2,node3,host.docker.internal
  # Five attempts, because a wrong setting fails every time. The count starts again when a node has run for ten seconds.
  restart: on-failure:5
  stop_grace_period: 60s

services:
  node1:
    <<: *node
    command: start --config /etc/milena/node.conf --node-id 1 --data /var/lib/milena --cluster-listen node1:4053 --join node1:4053,node2:4053,node3:4053 --metrics-listen 0.0.0.0:9404 --registry-listen 0.0.0.0:8081 --rest-listen 0.0.0.0:8082 --connect-listen 0.0.0.0:8083 --sql-listen 0.0.0.0:8088 --postgres-listen 0.0.0.0:5432 --console-listen 0.0.0.0:9021 --set listeners=PLAINTEXT://0.0.0.0:19092,HOST://0.0.0.0:9092 --set advertised.listeners=PLAINTEXT://node1:19092,HOST://localhost:9092 --set listener.security.protocol.map=PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT
    ports: ["127.0.0.1:9092:9092", "127.0.0.1:9404:9404", "127.0.0.1:8081:8081", "127.0.0.1:8082:8082", "127.0.0.1:8083:8083", "127.0.0.1:8088:8088", "127.0.0.1:15432:5432", "127.0.0.1:9021:9021"]
    volumes: ["node1:/var/lib/milena", "../../config/cluster/node.conf:/etc/milena/node.conf:ro"]
  node2:
    <<: *node
    command: start --config /etc/milena/node.conf --node-id 2 --data /var/lib/milena --cluster-listen node2:4053 --join node1:4053,node2:4053,node3:4053 --metrics-listen 0.0.0.0:9404 --registry-listen 0.0.0.0:8081 --rest-listen 0.0.0.0:8082 --connect-listen 0.0.0.0:8083 --sql-listen 0.0.0.0:8088 --postgres-listen 0.0.0.0:5432 --console-listen 0.0.0.0:9021 --set listeners=PLAINTEXT://0.0.0.0:19092,HOST://0.0.0.0:9093 --set advertised.listeners=PLAINTEXT://node2:19092,HOST://localhost:9093 --set listener.security.protocol.map=PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT
    ports: ["127.0.0.1:9093:9093", "127.0.0.1:9405:9404"]
    volumes: ["node2:/var/lib/milena", "../../config/cluster/node.conf:/etc/milena/node.conf:ro"]
  node3:
    <<: *node
    command: start --config /etc/milena/node.conf --node-id 3 --data /var/lib/milena --cluster-listen node3:4053 --join node1:4053,node2:4053,node3:4053 --metrics-listen 0.0.0.0:9404 --registry-listen 0.0.0.0:8081 --rest-listen 0.0.0.0:8082 --connect-listen 0.0.0.0:8083 --sql-listen 0.0.0.0:8088 --postgres-listen 0.0.0.0:5432 --console-listen 0.0.0.0:9021 --set listeners=PLAINTEXT://0.0.0.0:19092,HOST://0.0.0.0:9094 --set advertised.listeners=PLAINTEXT://node3:19092,HOST://localhost:9094 --set listener.security.protocol.map=PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT
    ports: ["127.0.0.1:9094:9094", "127.0.0.1:9406:9404"]
    volumes: ["node3:/var/lib/milena", "../../config/cluster/node.conf:/etc/milena/node.conf:ro"]

volumes:
  node1:
  node2:
  node3:
