using System.Collections.ObjectModel;
using Microsoft.Extensions.Logging;

namespace Milena.Testing;

/// <summary>The options of a test broker. The defaults are one node without topics.</summary>
public sealed record TestBrokerOptions
{
    /// <summary>How many nodes make up the cluster; 1 or more. Their ids begin at 1.</summary>
    public int Nodes { get; init; } = 1;

    /// <summary>
    /// Settings of the nodes by Kafka's names, such as <c>auto.create.topics.enable</c>; also those that begin with
    /// <c>milena.</c> or <c>akka.</c>
    /// </summary>
    /// <remarks>
    /// By default, a new group does not wait for more members, and the offsets topic has one partition. Both save time.
    /// </remarks>
    public IReadOnlyDictionary<string, string> Settings { get; init; } = ReadOnlyDictionary<string, string>.Empty;

    /// <summary>Topics that are there when the broker has started. Others are created at their first use.</summary>
    /// <remarks>
    /// A topic that a node has already created for itself, such as the audit topic, is left as it is.
    /// </remarks>
    public IReadOnlyList<TestTopic> Topics { get; init; } = [];

    /// <summary>
    /// Whether the nodes serve a schema registry, at <see cref="MilenaTestBroker.SchemaRegistryUrl"/>.
    /// </summary>
    public bool SchemaRegistry { get; init; }

    /// <summary>Whether the nodes serve a REST proxy, at <see cref="MilenaTestBroker.RestUrl"/>.</summary>
    public bool Rest { get; init; }

    /// <summary>
    /// Receives the nodes' log lines; null for no logging. Pass, for example, a test's <c>output.WriteLine</c>.
    /// </summary>
    public Action<string>? Log { get; init; }

    /// <summary>The minimum level of the events that are passed to <see cref="Log"/>.</summary>
    public LogLevel LogLevel { get; init; } = LogLevel.Information;

    /// <summary>The clock that the nodes use in place of <see cref="MilenaTestBroker.Clock"/>.</summary>
    internal TimeProvider? RecordTime { get; init; }
}

/// <summary>A topic to be created.</summary>
/// <param name="Name">The name of the topic.</param>
/// <param name="Partitions">How many partitions it has; 1 or more.</param>
/// <param name="ReplicationFactor">Null for as many as there are nodes, and no more than 3.</param>
public sealed record TestTopic(string Name, int Partitions = 1, int? ReplicationFactor = null)
{
    /// <summary>Settings of the topic by Kafka's names, such as <c>cleanup.policy</c>.</summary>
    public IReadOnlyDictionary<string, string> Settings { get; init; } = ReadOnlyDictionary<string, string>.Empty;

    /// <summary>A topic of this name, with one partition and the broker's defaults.</summary>
    public static implicit operator TestTopic(string name) => new(name);
}
