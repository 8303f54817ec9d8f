using System.Globalization;
using Milena.Http;
using Milena.Model;
using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;

namespace Milena.Sql.Server.Entities;

/// <summary>Serves the statements that create, drop, list and describe connectors.</summary>
internal sealed class ConnectorResponses(IConnectWorker worker)
{
    private const string ClassSetting = "connector.class";
    private const string RunningState = "RUNNING";
    private const int NotFound = 404;
    private const int Conflict = 40900;

    public async Task<Entity> CreateAsync(string text, CreateConnector create, CancellationToken cancellation)
    {
        var config = create.Properties.Where(property => property.Value is not null)
            .ToDictionary(property => property.Key, property => FormatConfigValue(property.Value));
        if (string.IsNullOrWhiteSpace(config.GetValueOrDefault(ClassSetting)))
        {
            throw new SqlException(
                $"The connector {create.Name} needs the property '{ClassSetting}'. SHOW CONNECTOR PLUGINS lists what there is.");
        }

        // Compare case-insensitively, because names that differ only in case would be hard to tell apart in statements.
        var existingNames =
            await CallWorkerAsync("The connectors cannot be listed", () => worker.ListAsync(cancellation));
        if (existingNames.Any(name => name.Equals(create.Name, StringComparison.OrdinalIgnoreCase)))
        {
            // Keep the wording. ksqlDB's Java client looks for "already exists" here, and for "not exist" in the
            // warning of DROP CONNECTOR IF EXISTS.
            var message = $"Connector {create.Name} already exists";
            if (!create.IfNotExists)
            {
                throw new RejectedException(Conflict, message);
            }

            return new WarningEntity(text, message);
        }

        config["name"] = create.Name;
        var info = await CallWorkerAsync(
            "Failed to create connector", () => worker.CreateAsync(create.Name, config, cancellation));
        var warnings = new List<Warning>();
        var declaredType = GetTypeName(create.IsSource);
        if (info.Type is "source" or "sink" && info.Type != declaredType)
        {
            warnings.Add(new Warning($"{create.Name} is a {info.Type} connector, and no {declaredType}."));
        }

        warnings.AddRange(info.Warnings ?? []);
        var redactedConfig = info.Config.ToDictionary(
            setting => setting.Key, setting => Redactor.GetDisplayValue(setting.Key, setting.Value));
        return new CreatedConnector(text, info with { Config = redactedConfig }) { Warnings = warnings };
    }

    public async Task<Entity> DropAsync(string text, DropConnector drop, CancellationToken cancellation)
    {
        try
        {
            await worker.DeleteAsync(drop.Name, cancellation);
            return new DroppedConnector(text, drop.Name);
        }
        catch (RejectedException e) when (e.Status == NotFound && drop.IfExists)
        {
            return new WarningEntity(text, $"Connector '{drop.Name}' does not exist.");
        }
        catch (RejectedException e)
        {
            throw PrefixError("Failed to drop connector", e);
        }
    }

    public async Task<Entity> ListAsync(string text, ShowConnectors show, CancellationToken cancellation)
    {
        var connectors = new List<ConnectorEntity>();
        var warnings = new List<Warning>();
        foreach (var name in await CallWorkerAsync("Failed to list connectors", () => worker.ListAsync(cancellation)))
        {
            try
            {
                var info = await worker.DescribeAsync(name, cancellation);
                if (show.IsSource is null || info.Type == GetTypeName(show.IsSource.Value))
                {
                    var status = await worker.StatusAsync(name, cancellation);
                    connectors.Add(new ConnectorEntity(
                        name, info.Type, info.Config.GetValueOrDefault(ClassSetting), SummarizeStatus(status))
                    {
                        Health = WorkHealth.Unknown(status.Connector.Unconfirmed),
                    });
                }
            }
            catch (RejectedException e)
            {
                // The connector may just have been deleted. The others are still listed.
                warnings.Add(new Warning($"Could not describe connector {name}: {e.Message}"));
                if (show.IsSource is null)
                {
                    connectors.Add(new ConnectorEntity(name, "unknown", ClassName: null, State: null));
                }
            }
        }

        return new ConnectorList(text, connectors) { Warnings = warnings };
    }

    public async Task<Entity> ListPluginsAsync(string text, CancellationToken cancellation) =>
        new ConnectorPluginList(
            text,
            await CallWorkerAsync("Failed to list connector plugins", () => worker.ListPluginsAsync(cancellation)));

    public async Task<Entity> DescribeAsync(
        string text, DescribeConnector describe, Catalog catalog, CancellationToken cancellation)
    {
        var status = await CallWorkerAsync(
            "Failed to query connector status", () => worker.StatusAsync(describe.Name, cancellation));
        var info = await CallWorkerAsync(
            "Failed to describe connector", () => worker.DescribeAsync(describe.Name, cancellation));
        IReadOnlyList<string> topics = [];
        IReadOnlyList<Warning> warnings = [];
        try
        {
            topics = await worker.TopicsAsync(describe.Name, cancellation);
        }
        catch (RejectedException e)
        {
            // Workers before Kafka 2.5 do not track topics, and later workers may have tracking disabled.
            if (e.Status != NotFound)
            {
                warnings = [new Warning($"The connector's topics are not shown: {e.Message}")];
            }
        }

        var sources = catalog.Sources.Values.Where(source => topics.Contains(source.Topic))
            .Select(source => SourceResponses.Describe(source, [], [], null));
        return new ConnectorDescription(
            text, info.Config.GetValueOrDefault(ClassSetting) ?? "", status, [.. sources], topics)
        {
            Warnings = warnings
        };
    }

    private static string GetTypeName(bool isSource) => isSource ? "source" : "sink";

    private static string FormatConfigValue(object? value) => value switch
    {
        true => "true",
        false => "false",
        _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
    };

    private static string SummarizeStatus(ConnectorStatus status)
    {
        if (status.Connector.State != RunningState)
        {
            return status.Connector.State;
        }

        var running = status.Tasks.Count(task => task.State == RunningState);
        var state = running == 0 && status.Tasks.Count > 0 ? "WARNING" : RunningState;
        return $"{state} ({running}/{status.Tasks.Count} tasks RUNNING)";
    }

    private static async Task<T> CallWorkerAsync<T>(string errorPrefix, Func<Task<T>> call)
    {
        try
        {
            return await call();
        }
        catch (RejectedException e)
        {
            throw PrefixError(errorPrefix, e);
        }
    }

    private static RejectedException PrefixError(string prefix, RejectedException cause) =>
        new(cause.ErrorCode, $"{prefix}: {cause.Message}", cause);
}
