# An image of the node that takes the settings of Kafka's own image. Build it in the repository's folder, then start a node:
#   docker build -f deploy/image/Dockerfile -t milena .
#   docker run -p 127.0.0.1:9092:9092 -e MILENA_ALLOW_OPEN_LISTENERS=true milena
# A node without logins needs that variable, because it listens on the container's address.
# In Testcontainers, .NET: new KafkaBuilder("milena").WithVendor(KafkaVendor.ApacheSoftwareFoundation).WithEnvironment("MILENA_ALLOW_OPEN_LISTENERS", "true")
# Java: new KafkaContainer(DockerImageName.parse("milena").asCompatibleSubstituteFor("apache/kafka")).withEnv("MILENA_ALLOW_OPEN_LISTENERS", "true")
# For several processors: docker buildx build --platform linux/amd64,linux/arm64 -f deploy/image/Dockerfile -t NAME --push .
# The compiler runs on the processor of the machine that builds, since emulation would take many times as long.
FROM --platform=$BUILDPLATFORM mcr.microsoft.com/dotnet/sdk:11.0 AS build
ARG TARGETARCH
COPY . /source
RUN dotnet publish /source/src/Node -c Release -a "$TARGETARCH" -o /opt/milena

FROM mcr.microsoft.com/dotnet/aspnet:11.0
COPY --from=build /opt/milena /opt/milena
COPY --chmod=755 deploy/image/run /etc/kafka/docker/run
# A new volume gets the owner of the folder that it covers. Files for Kafka's image mount theirs at /var/lib/kafka/data.
RUN ln -s /opt/milena/milena /usr/local/bin/milena && install -d -o "$APP_UID" /var/lib/milena /var/lib/kafka/data
# Reached only where a port is published.
ENV MILENA_REGISTRY_LISTEN=0.0.0.0:8081 MILENA_REST_LISTEN=0.0.0.0:8082 MILENA_CONNECT_LISTEN=0.0.0.0:8083 MILENA_SQL_LISTEN=0.0.0.0:8088 MILENA_CONSOLE_LISTEN=0.0.0.0:9021
EXPOSE 9092 8081 8082 8083 8088 9021 5432
USER $APP_UID
# Where the data lies, unless log.dirs says otherwise.
WORKDIR /var/lib/milena
VOLUME /var/lib/milena
CMD ["/etc/kafka/docker/run"]
