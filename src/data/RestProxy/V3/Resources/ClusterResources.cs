namespace Milena.RestProxy.V3.Resources;

internal sealed record ClusterData(
    string Kind,
    Metadata Metadata,
    string ClusterId,
    Link? Controller,
    Link Acls,
    Link Brokers,
    Link BrokerConfigs,
    Link ConsumerGroups,
    Link Topics,
    Link PartitionReassignments)
{
    public const string Name = "KafkaCluster";

    public static ClusterData Of(Place cluster, ClusterDescription description) => new(
        Name,
        cluster.Metadata,
        description.Id ?? "",
        description.Controller is { } controller ? cluster.AppendItem("brokers", "broker", controller).Link : null,
        cluster.AppendPath("acls").Link,
        cluster.AppendPath("brokers").Link,
        cluster.AppendPath("broker-configs").Link,
        cluster.AppendPath("consumer-groups").Link,
        cluster.AppendPath("topics").Link,
        cluster.AppendPath("topics/-/partitions/-/reassignment").Link);
}

internal sealed record BrokerData(
    string Kind,
    Metadata Metadata,
    string ClusterId,
    int BrokerId,
    string Host,
    int Port,
    string? Rack,
    Link Configs,
    Link PartitionReplicas)
{
    public const string Name = "KafkaBroker";

    public static BrokerData Of(Place cluster, string clusterId, BrokerDescription broker)
    {
        var place = cluster.AppendItem("brokers", "broker", broker.Id);
        return new BrokerData(
            Name, place.Metadata, clusterId, broker.Id, broker.Host, broker.Port, broker.Rack,
            place.AppendPath("configs").Link,
            place.AppendPath("partition-replicas").Link);
    }
}
