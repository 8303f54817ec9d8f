using Milena.Data.Modules;
using Milena.Host.Configuration;
using Milena.Host.Modules;
using Milena.Sql.Server;
using Milena.Sql.Server.Running;
using Milena.Streams;

namespace Milena.Sql.Modules;

/// <summary>The role <c>sql</c>. It needs <see cref="SchemasModule"/>, and uses the node's Connect worker if that comes before it.</summary>
public sealed class SqlModule : NodeModule
{
    private static readonly SettingSection Server = new("ksql", KeepsPrefix: true);

    public static ServicePort Port { get; } = new("sql", "SQL", 8088, "SQL is served over HTTP") { Noun = "SQL server", Rights = PortRights.Service };

    public override IReadOnlyList<ServicePort> Ports => [Port];

    public override IReadOnlyList<SettingSection> Sections => [Server];

    public override IReadOnlyList<string> Meters => [StreamsMetrics.Name, SqlMetrics.Name];

    public override object ReadSettings(GivenSettings given)
    {
        given.CheckKeys(Server, SqlOptions.CheckKey);
        return new SqlSettings(given.Section(Server));
    }

    public override IEnumerable<string> StateTopics(NodeConfiguration configuration)
    {
        var settings = configuration.SettingsOf<SqlSettings>().Values;
        var defaults = new SqlOptions();
        // A replication factor that the user has set is kept.
        return settings.ContainsKey("ksql.internal.topic.replicas")
            ? []
            : [(defaults with { ServiceId = settings.GetValueOrDefault("ksql.service.id", defaults.ServiceId) }).CommandTopic];
    }

    public override void AddTo(NodeContext node) =>
        node.Add(new SqlService(node, node.Configuration.SettingsOf<SqlSettings>().Values, node.Get<SchemasService>()));
}

/// <param name="Values">By ksqlDB's names.</param>
public sealed record SqlSettings(IReadOnlyDictionary<string, string> Values);
