using Milena.Schemas;

namespace Milena.Sql.Execution;

/// <summary>The environment that holds the topics and runs the queries.</summary>
internal interface IStreamHost
{
    /// <summary>Null if there is no schema registry. Formats with registered schemas are then refused.</summary>
    ISchemaRegistry? Schemas { get; }

    /// <returns>The topic's partition count, or null if the topic does not exist.</returns>
    int? PartitionsOf(string topic);

    /// <returns>An empty sample if the topic does not exist.</returns>
    TopicSample SampleTopic(string topic) => TopicSample.Empty;

    /// <summary>Whether retention may delete the last record of a key.</summary>
    bool MayExpireRecords(string topic) => false;

    /// <summary>Replaces a topic's retention by compaction.</summary>
    /// <returns>False if that is not allowed.</returns>
    bool TryCompactTopic(string topic) => false;

    /// <summary>Throws if the statement's user may not read a source of its query.</summary>
    void CheckRead(Source source)
    {
    }

    /// <param name="replicas">Null for the cluster's default.</param>
    /// <param name="settings">The topic configuration, keyed by Kafka's configuration names.</param>
    void CreateTopic(string topic, int partitions, int? replicas, IReadOnlyDictionary<string, string> settings);

    /// <summary>
    /// Deletes a topic and its schemas, so that a later topic with the same name starts without them.
    /// </summary>
    void DeleteTopic(string topic);

    /// <summary>Runs a query, until it is stopped.</summary>
    void Start(Plan plan);

    void Stop(string query);

    /// <summary>Deletes the state of a query that was stopped permanently.</summary>
    void Forget(Plan plan)
    {
    }

    /// <summary>Pauses a query. It keeps its state and offsets.</summary>
    void Pause(string query);

    void Resume(Plan plan);

    void Write(string topic, byte[]? key, byte[]? value, long timestampMs);
}
