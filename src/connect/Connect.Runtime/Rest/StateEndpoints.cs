using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Milena.Http;

namespace Milena.Connect.Runtime.Rest;

/// <summary>Shows the status of connectors and tasks, and changes their target state.</summary>
internal sealed class StateEndpoints(ConnectRequests requests)
{
    public async Task GetAsync(HttpContext context)
    {
        var (worker, connector) = await requests.GetConnectorAsync(context, name =>
            $"The connector {name} has no status: it does not exist, or has not started yet.");
        await ConnectRequests.RespondAsync(
            context, json => WriteShownStatus(json, context, worker, connector));
    }

    public async Task GetTaskAsync(HttpContext context)
    {
        string DescribeUnknownTask(string name) =>
            $"The task {name}-{context.PathValue("task")} has no status: it does not exist, or has not started yet.";
        var (worker, connector) = await requests.GetConnectorAsync(context, DescribeUnknownTask);
        var task = ReadTaskIndex(context, connector, DescribeUnknownTask);
        var status = MapStatus(
            worker.Store.Statuses.Find(connector.Name, task), FindRedaction(context, worker, connector));
        await ConnectRequests.RespondAsync(
            context, json => WriteStatus(json, task, status, FindUnconfirmed(worker, connector)));
    }

    public async Task SetTargetAsync(HttpContext context, TargetState target)
    {
        var (worker, connector) = await requests.GetConnectorAsync(context, DescribeUnknownConnector);
        var isStopping = target == TargetState.Stopped;
        if (!isStopping)
        {
            await MirroredConnectors.TakeOwnershipAsync(context, worker, connector);
        }

        if (target == TargetState.Started)
        {
            await AssignMissingOwnerAsync(context, worker, connector);
        }

        await worker.Store.WriteConfigsAsync(
            [ConfigReplay.CreateTargetRecord(connector.Name, target)], context.RequestAborted);
        var status = isStopping ? StatusCodes.Status204NoContent : StatusCodes.Status202Accepted;
        await ConnectRequests.RespondAsync(context, status);
    }

    /// <summary>
    /// Fences the producers of a source's previous tasks. Workers do this automatically when the tasks are
    /// reconfigured. The request is idempotent.
    /// </summary>
    public async Task FenceAsync(HttpContext context)
    {
        var (worker, connector) = await requests.GetConnectorAsync(context, DescribeUnknownConnector);
        if (ConnectRequests.GetConnectorType(worker, connector.Settings) != PluginKinds.NameOf(PluginKind.Source))
        {
            throw ConnectRequests.BadRequest(
                $"{connector.Name} is no source: only the tasks of sources write in transactions that can be fenced.");
        }

        if (ExactlyOnce.IsEnabled(worker.Dependencies.WorkerSettings))
        {
            await worker.Dependencies.Fence!.FenceAsync(connector.Name, always: false, context.RequestAborted);
        }

        await ConnectRequests.RespondAsync(context, StatusCodes.Status204NoContent);
    }

    /// <summary>
    /// Restarts a connector. Without <c>includeTasks</c> or <c>onlyFailed</c>, the tasks are not restarted and the
    /// response has no body, as in the Kafka versions that predate these parameters.
    /// </summary>
    public async Task RestartAsync(HttpContext context)
    {
        var (worker, connector) = await requests.GetConnectorAsync(context, DescribeUnknownConnector);
        var includeTasks = ConnectRequests.ReadQueryFlag(context, "includeTasks");
        var onlyFailed = ConnectRequests.ReadQueryFlag(context, "onlyFailed");
        // Take the statuses before the request is written: a failed job may run again before the write completes.
        var response = StateJson.WriteValue(
            json => WriteConnectorStatus(json, worker, connector, MarkRestarting, includeTasks));
        await worker.Store.WriteConfigsAsync(
            [ConfigReplay.CreateRestartRecord(new RestartRequest(connector.Name, includeTasks, onlyFailed))],
            context.RequestAborted);
        if (includeTasks || onlyFailed)
        {
            await context.WriteAsync(response, StatusCodes.Status202Accepted);
        }
        else
        {
            await ConnectRequests.RespondAsync(context, StatusCodes.Status204NoContent);
        }

        PluginStatus MarkRestarting(PluginStatus status)
        {
            var willRestart = !onlyFailed || status.State == PluginStatus.Failed;
            return willRestart ? status with { State = PluginStatus.Restarting } : status;
        }
    }

    public async Task RestartTaskAsync(HttpContext context)
    {
        var (worker, connector) = await requests.GetConnectorAsync(context, DescribeUnknownConnector);
        var task = ReadTaskIndex(
            context,
            connector,
            name => $"The connector '{name}' runs no task {context.PathValue("task")}. Its /status lists the tasks.");
        await worker.Store.WriteConfigsAsync(
            [
                ConfigReplay.CreateRestartRecord(
                    new RestartRequest(connector.Name, IncludeTasks: true, OnlyFailed: false) { Task = task }),
            ],
            context.RequestAborted);
        await ConnectRequests.RespondAsync(context, StatusCodes.Status204NoContent);
    }

    /// <summary>Also responds for an unknown connector, as Kafka's worker does.</summary>
    public async Task ListTopicsAsync(HttpContext context)
    {
        var worker = await requests.GetWorkerAsync(context);
        var connector = context.PathValue("connector")!;
        await ConnectRequests.RespondAsync(context, json =>
        {
            json.WriteStartObject();
            json.WriteStartObject(connector);
            ConnectRequests.WriteStringArray(json, "topics", worker.Store.Statuses.ListTopics(connector));
            json.WriteEndObject();
            json.WriteEndObject();
        });
    }

    public async Task ResetTopicsAsync(HttpContext context)
    {
        var worker = await requests.GetWorkerAsync(context);
        await ForgetTopicsAsync(worker, context.PathValue("connector")!, context.RequestAborted);
        await ConnectRequests.RespondAsync(context, StatusCodes.Status202Accepted);
    }

    public static async Task ForgetTopicsAsync(Worker worker, string connector, CancellationToken cancellation)
    {
        var records = worker.Store.Statuses.ListTopics(connector)
            .Select(topic => StatusReplay.CreateTopicRecord(connector, topic, 0, default, isUsed: false))
            .ToList();
        worker.Board.ForgetTopics(connector);
        await worker.Store.WriteStatusesAsync(records, cancellation);
    }

    /// <summary>Writes a connector's status as the client has asked for it, and may see it.</summary>
    public static void WriteShownStatus(
        Utf8JsonWriter json, HttpContext context, Worker worker, ConnectorConfig connector) =>
        WriteConnectorStatus(
            json,
            worker,
            connector,
            FindRedaction(context, worker, connector),
            withRates: ConnectRequests.ReadQueryFlag(context, "rates"));

    /// <summary>Makes the caller the owner of a connector that waits for one.</summary>
    private static async Task AssignMissingOwnerAsync(HttpContext context, Worker worker, ConnectorConfig connector)
    {
        // A mirror's copy has got its owner as it lost the token.
        var waitsForOwner = worker.Dependencies.FindOwner(connector.Owner) is null
            && !connector.Settings.ContainsKey(MirroredConnectors.Token);
        if (waitsForOwner && ConnectorOwner.Format(context.Caller()) is { } owner)
        {
            await worker.Store.WriteConfigsAsync(
                [ConfigReplay.CreateConnectorRecord(connector.Name, connector.Settings, owner)],
                context.RequestAborted);
        }
    }

    private static Func<PluginStatus, PluginStatus>? FindRedaction(
        HttpContext context, Worker worker, ConnectorConfig connector) =>
        worker.ShowsStatusTexts(context.Caller(), connector) ? null : StatusRedaction.HideTexts;

    /// <param name="change">Maps a known status to the one to show; null shows it unchanged.</param>
    /// <param name="changeTasks">Whether <paramref name="change"/> is for the tasks too.</param>
    private static void WriteConnectorStatus(
        Utf8JsonWriter json,
        Worker worker,
        ConnectorConfig connector,
        Func<PluginStatus, PluginStatus>? change = null,
        bool changeTasks = true,
        bool withRates = false)
    {
        var statuses = worker.Store.Statuses;
        var unconfirmed = FindUnconfirmed(worker, connector);
        json.WriteStartObject();
        json.WriteString("name", connector.Name);
        json.WritePropertyName("connector");
        WriteStatus(json, task: null, MapStatus(statuses.Find(connector.Name, task: null), change), unconfirmed);
        json.WriteStartArray("tasks");
        var taskChange = changeTasks ? change : null;
        for (var index = 0; index < connector.ListedTaskCount; index++)
        {
            var rate = withRates ? statuses.FindRate(new JobId(connector.Name, index)) : null;
            var status = MapStatus(statuses.Find(connector.Name, index), taskChange);
            WriteStatus(json, index, status, unconfirmed, rate);
        }

        json.WriteEndArray();
        json.WriteString("type", ConnectRequests.GetConnectorType(worker, connector.Settings));
        json.WriteEndObject();
    }

    private static PluginStatus? MapStatus(PluginStatus? status, Func<PluginStatus, PluginStatus>? change) =>
        status is null || change is null ? status : change(status);

    /// <returns>Why the cluster cannot confirm that the connector is still running; null if it can.</returns>
    private static string? FindUnconfirmed(Worker worker, ConnectorConfig connector)
    {
        var isSink = ConnectRequests.GetConnectorType(worker, connector.Settings) == "sink";
        var consumerGroup = isSink ? SinkGroup.Of(connector) : null;
        return worker.FindUnconfirmedReason(consumerGroup);
    }

    private static void WriteStatus(
        Utf8JsonWriter json, int? task, PluginStatus? status, string? unconfirmed, double? rate = null)
    {
        json.WriteStartObject();
        if (task is { } index)
        {
            json.WriteNumber("id", index);
        }

        // A job has no status until a worker has taken it.
        json.WriteString("state", status?.State ?? PluginStatus.Unassigned);
        json.WriteString("worker_id", status?.Worker ?? "");
        if (status?.Version is { } version)
        {
            json.WriteString("version", version);
        }

        if (status?.Trace is { } trace)
        {
            json.WriteString("trace", trace);
        }

        if (rate is { } perSecond)
        {
            json.WriteNumber(TaskRate.JsonPropertyName, perSecond);
        }

        if (unconfirmed is not null && status?.State == PluginStatus.Running)
        {
            json.WriteString("unconfirmed", unconfirmed);
        }

        status?.WriteRetrying(json);
        status?.WriteDropped(json);
        if (status is { Notes.IsEmpty: false })
        {
            json.WritePropertyName("notes");
            ConnectRequests.WriteSettings(
                json, status.Notes.ToDictionary(note => note.Key, note => (string?)note.Value));
        }

        json.WriteEndObject();
    }

    private static string DescribeUnknownConnector(string name) => ConnectRequests.NotFound(name).Message;

    private static int ReadTaskIndex(
        HttpContext context, ConnectorConfig connector, Func<string, string> describeUnknown)
    {
        if (!int.TryParse(context.PathValue("task"), out var task) || task < 0 || task >= connector.ListedTaskCount)
        {
            throw new RejectedException(StatusCodes.Status404NotFound, describeUnknown(connector.Name));
        }

        return task;
    }
}
