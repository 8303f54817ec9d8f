# Three nodes that only keep records, and two that run the other services, so that a heavy query or connector does not slow a broker.
#   docker build -f deploy/image/Dockerfile -t milena .
#   docker compose -f deploy/compose/compose.services.yaml up
# Clients on this machine connect to localhost:9092, 9093 or 9094, clients in containers of the same network to broker1:19092.
# The schema registry is at http://localhost:8081, the REST proxy at 8082, connectors at 8083, SQL at 8088 and the console at 9021.
# psql -h localhost -p 15432 asks SQL too.
# All ports are published on this machine only, because none asks for a password.
name: milena-services

x-node: &node
  image: ${MILENA_IMAGE:-milena:latest}
  # Five attempts, because a wrong setting fails every time. The count starts again when a node has run for ten seconds.
  restart: on-failure:5
  stop_grace_period: 60s

x-cluster: &cluster
  MILENA_ALLOW_OPEN_LISTENERS: "true"
  MILENA_JOIN: broker1:4053,broker2:4053,broker3:4053
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT

x-broker: &broker
  <<: *cluster
  MILENA_ROLES: broker
  KAFKA_LISTENERS: PLAINTEXT://0.0.0.0:19092,HOST://0.0.0.0:9092

# Every node here is a broker. A cordoned one gets no partitions, and clients on this machine do not see one without the listener HOST.
x-service: &service
  <<: *cluster
  # Browsers are served only under localhost, IP addresses and these names, so that a web page cannot use the published ports.
  MILENA_HTTP_ALLOWED_HOSTS: gateway,processing,host.docker.internal
  KAFKA_CORDONED_LOG_DIRS: "*"
  KAFKA_LISTENERS: PLAINTEXT://0.0.0.0:19092

services:
  broker1:
    <<: *node
    environment:
      <<: *broker
      KAFKA_NODE_ID: 1
      MILENA_CLUSTER_LISTEN: broker1:4053
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://broker1:19092,HOST://localhost:9092
    ports: ["127.0.0.1:9092:9092"]
    volumes: ["broker1:/var/lib/milena"]
  broker2:
    <<: *node
    environment:
      <<: *broker
      KAFKA_NODE_ID: 2
      MILENA_CLUSTER_LISTEN: broker2:4053
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://broker2:19092,HOST://localhost:9093
    ports: ["127.0.0.1:9093:9092"]
    volumes: ["broker2:/var/lib/milena"]
  broker3:
    <<: *node
    environment:
      <<: *broker
      KAFKA_NODE_ID: 3
      MILENA_CLUSTER_LISTEN: broker3:4053
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://broker3:19092,HOST://localhost:9094
    ports: ["127.0.0.1:9094:9092"]
    volumes: ["broker3:/var/lib/milena"]
  gateway:
    <<: *node
    environment:
      <<: *service
      KAFKA_NODE_ID: 4
      MILENA_ROLES: broker,registry,rest
      MILENA_CLUSTER_LISTEN: gateway:4053
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://gateway:19092
    ports: ["127.0.0.1:8081:8081", "127.0.0.1:8082:8082"]
    volumes: ["gateway:/var/lib/milena"]
  # The console shows the services of its own node, so this one has a schema registry too. All registries share their schemas.
  processing:
    <<: *node
    environment:
      <<: *service
      KAFKA_NODE_ID: 5
      MILENA_ROLES: broker,registry,connect,sql,console
      MILENA_POSTGRES_LISTEN: 0.0.0.0:5432
      MILENA_CLUSTER_LISTEN: processing:4053
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://processing:19092
    ports: ["127.0.0.1:8083:8083", "127.0.0.1:8088:8088", "127.0.0.1:15432:5432", "127.0.0.1:9021:9021"]
    volumes: ["processing:/var/lib/milena"]

volumes:
  broker1:
  broker2:
  broker3:
  gateway:
  processing:
