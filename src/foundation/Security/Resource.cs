namespace Milena.Security;

/// <summary>Kinds of things that permissions are for. The numbers are Kafka's, as in ACLs.</summary>
public enum ResourceType : sbyte
{
    Topic = 2,
    Group = 3,
    Cluster = 4,
    TransactionalId = 5,
    DelegationToken = 6,
    User = 7,
}

/// <summary>One thing that a permission is for.</summary>
public readonly record struct Resource(ResourceType Type, string Name)
{
    /// <summary>There is one cluster, and Kafka's ACLs give it this name.</summary>
    public static Resource Cluster { get; } = new(ResourceType.Cluster, "kafka-cluster");

    public static Resource Topic(string name) => new(ResourceType.Topic, name);

    public static Resource Group(string id) => new(ResourceType.Group, id);

    public static Resource TransactionalId(string id) => new(ResourceType.TransactionalId, id);
}
