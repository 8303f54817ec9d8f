using Milena.Data.Modules;
using Milena.Host.Configuration;
using Milena.Host.Modules;
using Milena.Sql.Server;
using Milena.Sql.Server.Running;
using Milena.Streams;

namespace Milena.Sql.Modules;

/// <summary>
/// The module for the role <c>sql</c>. It requires <see cref="SchemasModule"/>, and uses the node's Connect worker if
/// that module was added earlier.
/// </summary>
public sealed class SqlModule : NodeModule
{
    /// <summary>The name of the note with <see cref="SqlServer.FindHeldStatement"/>.</summary>
    public const string HeldStatementNote = "held-statement";

    private static readonly SettingSection Server = new("ksql", KeepsPrefix: true);

    public static ServicePort Port { get; } = new("sql", "SQL", 8088, "SQL is served over HTTP")
    {
        Noun = "SQL server",
        Rights = PortRights.Service,
    };

    /// <summary>Null if all state must fit in memory.</summary>
    public Func<SqlDisk>? CreateDisk { get; init; }

    public override IReadOnlyList<ServicePort> Ports => [Port];

    public override IReadOnlyList<SettingSection> Sections => [Server];

    public override IReadOnlyList<string> Meters => [StreamsMetrics.Name, SqlMetrics.Name];

    public override object ReadSettings(GivenSettings given)
    {
        // Keep the lambda: a method group would load the server's assembly even if there is no key to check.
        given.CheckKeys(Server, key => SqlOptions.CheckKey(key));
        return new SqlSettings(given.Section(Server));
    }

    public override IEnumerable<string> StateTopics(NodeConfiguration configuration)
    {
        var settings = configuration.SettingsOf<SqlSettings>();
        // A replication factor that the user has set is kept.
        return settings.Values.ContainsKey("ksql.internal.topic.replicas") ? [] : [settings.CommandTopic];
    }

    public override void AddTo(NodeContext node)
    {
        var settings = node.Configuration.SettingsOf<SqlSettings>();
        var service = node.Add(new SqlService(node, settings, node.Get<SchemasService>(), CreateDisk));
        node.Add(new LossyLog("processing log", service.CountLostLogEntries));
        node.Add(new ServiceNote(HeldStatementNote, service.FindHeldStatement));
        var usesTopic = node.Configuration.AddressOf(Port) is not null
            && !settings.Values.ContainsKey("ksql.queries.file");
        if (usesTopic && (node.OwnBroker is null || settings.Values.ContainsKey("ksql.service.id")))
        {
            node.Add(new ServiceTopicMonitor(node, service.Name, () => [settings.CommandTopic])
            {
                AddsReplicas = StateTopics(node.Configuration).Any(),
            });
        }
    }
}

/// <param name="Values">The settings, keyed by their names in ksqlDB.</param>
public sealed record SqlSettings(IReadOnlyDictionary<string, string> Values)
{
    /// <summary>The default is a constant, so reading it does not load the server's assembly.</summary>
    internal string CommandTopic =>
        Values.TryGetValue("ksql.service.id", out var id) ? GetCommandTopic(id) : SqlOptions.DefaultCommandTopic;

    private static string GetCommandTopic(string serviceId) => new SqlOptions { ServiceId = serviceId }.CommandTopic;
}
