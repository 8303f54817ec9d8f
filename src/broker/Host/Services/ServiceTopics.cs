using Milena.Connect.Runtime;
using Milena.Host.Configuration;
using Milena.SchemaRegistry;
using Milena.Sql.Server;

namespace Milena.Host.Services;

/// <summary>The internal topics that hold the essential state of this node's services.</summary>
internal static class ServiceTopics
{
    public static IReadOnlyCollection<string> Of(NodeConfiguration configuration)
    {
        var topics = new List<string> { new RegistryOptions().Topic };
        var connect = ConnectOptions.Of(configuration.Connect);
        topics.AddRange([connect.ConfigTopic, connect.OffsetTopic, connect.StatusTopic]);
        topics.AddRange(configuration.Hub.Key is null ? [] : [HubOptions.ListTopic, HubOptions.FilesTopic]);
        // Leave the command topic out if the user has set its replication factor, so that the factor is kept.
        if (!configuration.Sql.ContainsKey("ksql.internal.topic.replicas"))
        {
            var sql = new SqlOptions();
            topics.Add((sql with { ServiceId = configuration.Sql.GetValueOrDefault("ksql.service.id") ?? sql.ServiceId }).CommandTopic);
        }

        if (configuration.AuditTopic is { } audit)
        {
            topics.Add(audit);
        }

        return topics;
    }
}
