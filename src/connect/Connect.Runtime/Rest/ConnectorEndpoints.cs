using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Milena.Client;
using Milena.Connect.Api;
using Milena.Http;

namespace Milena.Connect.Runtime.Rest;

/// <summary>The REST endpoints that create, read, update and delete connectors.</summary>
internal sealed class ConnectorEndpoints(ConnectRequests requests)
{
    /// <summary>The Kafka release whose REST interface is implemented. Tools check this version.</summary>
    private const string KafkaVersion = "4.3.0";

    private readonly SemaphoreSlim _writeLock = new(1);

    public async Task ShowWorkerAsync(HttpContext context)
    {
        var worker = await requests.GetWorkerAsync(context);
        var cluster = await worker.Dependencies.Client.Admin.DescribeClusterAsync(cancellation: context.RequestAborted);
        await ConnectRequests.RespondAsync(context, json =>
        {
            json.WriteStartObject();
            json.WriteString("version", KafkaVersion);
            json.WriteString("commit", "milena");
            json.WriteString("kafka_cluster_id", cluster.Id);
            json.WriteEndObject();
        });
    }

    public async Task ShowHealthAsync(HttpContext context)
    {
        await requests.GetWorkerAsync(context);
        await ConnectRequests.RespondAsync(context, json =>
        {
            json.WriteStartObject();
            json.WriteString("status", "healthy");
            json.WriteString("message", "The worker is running and takes requests.");
            json.WriteEndObject();
        });
    }

    public async Task ListAsync(HttpContext context)
    {
        var worker = await requests.GetWorkerAsync(context);
        var expanded = context.Request.Query["expand"];
        var redactedSettings = new RedactedSettings(context, worker);
        await ConnectRequests.RespondAsync(context, json =>
        {
            if (expanded.Count == 0)
            {
                json.WriteStartArray();
                foreach (var name in worker.Store.Connectors.Keys)
                {
                    json.WriteStringValue(name);
                }

                json.WriteEndArray();
                return;
            }

            json.WriteStartObject();
            foreach (var connector in worker.Store.Connectors.Values)
            {
                json.WriteStartObject(connector.Name);
                if (expanded.Contains("info"))
                {
                    json.WritePropertyName("info");
                    WriteInfo(json, worker, connector, redactedSettings);
                }

                if (expanded.Contains("status"))
                {
                    json.WritePropertyName("status");
                    StateEndpoints.WriteShownStatus(json, context, worker, connector);
                }

                json.WriteEndObject();
            }

            json.WriteEndObject();
        });
    }

    public async Task CreateAsync(HttpContext context)
    {
        var body = await ConnectRequests.ReadBodyAsync(context);
        var stored = await CreateAsync(body, context.Caller(), context.RequestAborted);
        await RespondWithConnectorAsync(context, stored);
    }

    /// <param name="body">A request body of <c>POST /connectors</c>.</param>
    /// <param name="caller">Null without a login.</param>
    /// <exception cref="RejectedException">The connector exists, or its settings are wrong.</exception>
    public async Task<Stored> CreateAsync(JsonElement body, HttpCaller? caller, CancellationToken cancellation)
    {
        if (!body.TryGetProperty("config", out var config))
        {
            throw ConnectRequests.BadRequest("The request has no 'config'.");
        }

        var settings = ConnectRequests.ReadSettings(config);
        var name = settings.GetValueOrDefault(ConnectorSettings.Name);
        if (body.TryGetProperty("name", out var nameJson))
        {
            name = nameJson.GetString();
        }

        name = name?.Trim() ?? "";
        var state = ReadInitialState(body);
        var stored = await ValidateAndStoreAsync(name, caller, _ => settings, state, mayExist: false, cancellation);
        return stored with { Warnings = [.. ConnectorKeys.CheckRequest(body), .. stored.Warnings] };
    }

    public async Task GetAsync(HttpContext context)
    {
        var (worker, connector) = await requests.GetConnectorAsync(context);
        await ConnectRequests.RespondAsync(
            context, json => WriteInfo(json, worker, connector, new RedactedSettings(context, worker)));
    }

    public async Task GetConfigAsync(HttpContext context)
    {
        var (worker, connector) = await requests.GetConnectorAsync(context);
        await ConnectRequests.RespondAsync(
            context,
            json => ConnectRequests.WriteSettings(
                json, new RedactedSettings(context, worker).Redact(connector.Settings)));
    }

    public async Task PutConfigAsync(HttpContext context)
    {
        var settings = ConnectRequests.ReadSettings(await ConnectRequests.ReadBodyAsync(context));
        await CreateOrUpdateAsync(context, _ => settings);
    }

    /// <summary>Changes some settings; null removes a setting.</summary>
    public async Task PatchConfigAsync(HttpContext context)
    {
        var changes = ConnectRequests.ReadSettings(await ConnectRequests.ReadBodyAsync(context));
        await CreateOrUpdateAsync(context, old =>
        {
            var merged = old?.Settings.ToDictionary()
                ?? throw ConnectRequests.NotFound(context.PathValue("connector")!);
            foreach (var (name, value) in changes)
            {
                if (value is null)
                {
                    merged.Remove(name);
                }
                else
                {
                    merged[name] = value;
                }
            }

            return merged;
        });
    }

    public async Task ListTasksAsync(HttpContext context)
    {
        var (worker, connector) = await requests.GetConnectorAsync(context);
        var redactedSettings = new RedactedSettings(context, worker);
        await ConnectRequests.RespondAsync(context, json =>
        {
            json.WriteStartArray();
            for (var index = 0; index < connector.ListedTaskCount; index++)
            {
                json.WriteStartObject();
                json.WritePropertyName("id");
                WriteTaskId(json, connector.Name, index);
                json.WritePropertyName("config");
                ConnectRequests.WriteSettings(
                    json, redactedSettings.Redact(connector.Settings, BuildTaskSettings(worker, connector, index)));
                json.WriteEndObject();
            }

            json.WriteEndArray();
        });
    }

    /// <summary>
    /// Deletes a connector but keeps its offsets: a new connector with the same name continues from them.
    /// </summary>
    public async Task DeleteAsync(HttpContext context)
    {
        var (worker, connector) = await requests.GetConnectorAsync(context);
        await worker.Store.WriteConfigsAsync(
            [
                // Null values are tombstones.
                ConfigReplay.CreateConnectorRecord(connector.Name, null),
                ConfigReplay.CreateTargetRecord(connector.Name, null),
            ],
            context.RequestAborted);
        await StateEndpoints.ForgetTopicsAsync(worker, connector.Name, context.RequestAborted);
        await ConnectRequests.RespondAsync(context, StatusCodes.Status204NoContent);
    }

    private static TargetState ReadInitialState(JsonElement body)
    {
        if (!body.TryGetProperty("initial_state", out var initial) || initial.GetString() is not { } text)
        {
            return TargetState.Started;
        }

        return text.ToUpperInvariant() switch
        {
            "RUNNING" => TargetState.Started,
            "PAUSED" => TargetState.Paused,
            "STOPPED" => TargetState.Stopped,
            _ => throw ConnectRequests.BadRequest(
                $"'{text}' is no initial state. There are RUNNING, PAUSED and STOPPED."),
        };
    }

    /// <summary>
    /// Returns a task's settings, plus the settings that Kafka's worker would add. The added settings are only shown
    /// and never stored, because Milena's tasks do not need them.
    /// </summary>
    private static Dictionary<string, string?> BuildTaskSettings(Worker worker, ConnectorConfig connector, int index)
    {
        var settings = connector.Tasks[index].ToDictionary();
        if (connector.Settings.GetValueOrDefault(ConnectorSettings.Class) is { } name
            && worker.Plugins.FindConnector(name) is { } plugin)
        {
            settings.TryAdd("task.class", JavaNames.GetTaskClassName(plugin, name));
            string[] topics = plugin.Kind == PluginKind.Sink
                ? [RunnerSettings.Topics, RunnerSettings.TopicPattern]
                : [];
            foreach (var setting in topics.Where(connector.Settings.ContainsKey))
            {
                settings.TryAdd(setting, connector.Settings[setting]);
            }
        }

        return settings;
    }

    private static void WriteInfo(
        Utf8JsonWriter json,
        Worker worker,
        ConnectorConfig connector,
        RedactedSettings redactedSettings,
        params IReadOnlyList<ConfigProblem> warnings)
    {
        json.WriteStartObject();
        json.WriteString("name", connector.Name);
        json.WritePropertyName("config");
        ConnectRequests.WriteSettings(json, redactedSettings.Redact(connector.Settings));
        json.WriteStartArray("tasks");
        for (var index = 0; index < connector.ListedTaskCount; index++)
        {
            WriteTaskId(json, connector.Name, index);
        }

        json.WriteEndArray();
        json.WriteString("type", ConnectRequests.GetConnectorType(worker, connector.Settings));
        Validation.WriteWarnings(json, warnings);
        json.WriteEndObject();
    }

    private static void WriteTaskId(Utf8JsonWriter json, string connector, int index)
    {
        json.WriteStartObject();
        json.WriteString("connector", connector);
        json.WriteNumber("task", index);
        json.WriteEndObject();
    }

    private static Task RespondWithConnectorAsync(HttpContext context, Stored stored)
    {
        var (worker, connector, isNew, warnings) = stored;
        if (isNew)
        {
            context.Response.Headers.Location =
                $"{context.Request.Scheme}://{context.Request.Host}/connectors/{Uri.EscapeDataString(connector.Name)}";

            // Report no tasks, because a new connector creates them asynchronously.
            connector = connector with { Tasks = [] };
        }

        var status = isNew ? StatusCodes.Status201Created : StatusCodes.Status200OK;
        return ConnectRequests.RespondAsync(
            context,
            json => WriteInfo(json, worker, connector, new RedactedSettings(context, worker), warnings),
            status);
    }

    private async Task CreateOrUpdateAsync(
        HttpContext context, Func<ConnectorConfig?, Dictionary<string, string?>> change)
    {
        var name = context.PathValue("connector")!;
        var stored = await ValidateAndStoreAsync(
            name, context.Caller(), change, initial: null, mayExist: true, context.RequestAborted);
        await RespondWithConnectorAsync(context, stored);
    }

    /// <param name="change">Gets the current connector, or null, and returns the new settings.</param>
    /// <param name="initial">The state of a new connector; null to start it at once.</param>
    private async Task<Stored> ValidateAndStoreAsync(
        string name,
        HttpCaller? caller,
        Func<ConnectorConfig?, Dictionary<string, string?>> change,
        TargetState? initial,
        bool mayExist,
        CancellationToken cancellation)
    {
        // Start over whenever a concurrent request changes the connector between the read and the write.
        while (true)
        {
            var worker = await requests.WorkerAsync(cancellation);
            var old = worker.Store.Connectors.GetValueOrDefault(name);
            if (old is not null && !mayExist)
            {
                throw new RejectedException(StatusCodes.Status409Conflict, $"Connector {name} already exists");
            }

            var settings = change(old).ToDictionary();
            RedactedSettings.Restore(settings, old, worker.Dependencies);
            if (settings.TryGetValue(ConnectorSettings.Name, out var nameInSettings) && nameInSettings?.Trim() != name)
            {
                throw ConnectRequests.BadRequest(
                    $"The settings name the connector {nameInSettings}, and the URL names it {name}. Use one name, or leave 'name' out of the settings.");
            }

            settings[ConnectorSettings.Name] = name;
            // Validate outside the lock: a connector may call a server that does not respond, and changes to other
            // connectors must not wait for that.
            IReadOnlyList<ConfigProblem> warnings = [];
            var owner = ConnectorOwner.Format(caller) ?? old?.Owner;
            if (!MirroredConnectors.ChangesOnlyToken(old, settings))
            {
                warnings = await Validation.ThrowIfInvalidAsync(worker, name, settings, cancellation);
                ThrowIfOwnerIsDenied(worker, owner, settings);
            }

            await ConnectRequests.CreateTopicsAsync(worker, cancellation);
            if (await TryWriteConfigAsync(worker, name, settings, owner, initial, old, cancellation) is { } written)
            {
                return new Stored(worker, written, IsNew: old is null, warnings);
            }
        }
    }

    private static void ThrowIfOwnerIsDenied(Worker worker, string? owner, Dictionary<string, string?> settings)
    {
        var isSink = ConnectRequests.GetConnectorType(worker, settings) == PluginKinds.NameOf(PluginKind.Sink);
        try
        {
            worker.Dependencies.FindOwner(owner)?.CheckSettings(worker.Dependencies.Resolve(settings), isSink);
        }
        catch (OwnerDeniedException e)
        {
            throw new RejectedException(HttpAccess.Forbidden, e.Message, e);
        }
    }

    /// <returns>Null where another request has changed the connector meanwhile.</returns>
    private async Task<ConnectorConfig?> TryWriteConfigAsync(
        Worker worker,
        string name,
        Dictionary<string, string?> settings,
        string? owner,
        TargetState? initial,
        ConnectorConfig? old,
        CancellationToken cancellation)
    {
        await _writeLock.WaitAsync(cancellation);
        try
        {
            await worker.Store.CatchUpAsync(cancellation);
            if (worker.Store.Connectors.GetValueOrDefault(name)?.Version != old?.Version)
            {
                return null;
            }

            List<KeyValuePair<string, byte[]?>> records = [ConfigReplay.CreateConnectorRecord(name, settings, owner)];
            if (old is null)
            {
                // Write the target state before the settings, so that a connector that is created as stopped runs no
                // task.
                records.Insert(0, ConfigReplay.CreateTargetRecord(name, initial ?? TargetState.Started));
            }

            var offset = await worker.Store.WriteConfigsAsync(records, cancellation);
            var written = worker.Store.Connectors.GetValueOrDefault(name) ?? throw ConnectRequests.NotFound(name);
            var isCreationAtKnownOffset = old is null && offset >= 0;
            if (isCreationAtKnownOffset && written.AsCreated is { } first && first.Version != offset)
            {
                // Another worker created the connector concurrently, wrote first, and reported success to its user.
                // This request has overwritten that configuration, so restore it.
                await worker.Store.WriteConfigsAsync(
                    [
                        ConfigReplay.CreateTargetRecord(name, first.Target),
                        ConfigReplay.CreateConnectorRecord(name, first.Settings, first.Owner),
                    ],
                    cancellation);
                return null;
            }

            return written;
        }
        finally
        {
            _writeLock.Release();
        }
    }

    /// <summary>The result of creating or updating a connector.</summary>
    public sealed record Stored(
        Worker Worker, ConnectorConfig Connector, bool IsNew, IReadOnlyList<ConfigProblem> Warnings);
}
