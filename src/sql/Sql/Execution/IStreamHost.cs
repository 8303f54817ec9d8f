using Milena.Schemas;

namespace Milena.Sql.Execution;

/// <summary>Where topics are, and queries run.</summary>
internal interface IStreamHost
{
    /// <summary>Null where there is none: formats with registered schemas are refused then.</summary>
    ISchemaRegistry? Schemas { get; }

    /// <returns>Null where there is no such topic.</returns>
    int? PartitionsOf(string topic);

    /// <param name="replicas">Null for as many as the cluster gives to new topics.</param>
    /// <param name="settings">By Kafka's names.</param>
    void CreateTopic(string topic, int partitions, int? replicas, IReadOnlyDictionary<string, string> settings);

    /// <summary>Also its schemas: a later topic of that name begins anew.</summary>
    void DeleteTopic(string topic);

    /// <summary>Runs a query, until it is stopped.</summary>
    void Start(Plan plan);

    void Stop(string query);

    /// <summary>Takes away what a query has kept that was stopped and never comes again.</summary>
    void Forget(Plan plan)
    {
    }

    /// <summary>Has a query rest. What it has computed stays, and what it has not read yet waits for it.</summary>
    void Pause(string query);

    void Resume(Plan plan);

    void Write(string topic, byte[]? key, byte[]? value, long timestampMs);
}
