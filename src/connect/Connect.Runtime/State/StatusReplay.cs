using System.Collections.Immutable;
using System.Text.Json;
using Milena.Client;
using Milena.Platform;

namespace Milena.Connect.Runtime;

/// <summary>The status of a connector or task, as the REST API shows it.</summary>
/// <param name="State">RUNNING, PAUSED, STOPPED, FAILED, RESTARTING or UNASSIGNED.</param>
/// <param name="Worker">The address of the worker that reported it.</param>
/// <param name="Trace">Why it has failed; null where it has not.</param>
/// <param name="Notes">What a plug-in tells its user, by subject.</param>
internal sealed record PluginStatus(string State, string Worker, string? Trace, string? Version)
{
    public ImmutableSortedDictionary<string, string> Notes { get; init; } =
        ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>The failure that a running job is retrying; null if there is none.</summary>
    public Retrying? Retrying { get; init; }

    /// <summary>The records that the job has dropped; null for none.</summary>
    public DropReport? Dropped { get; init; }

    public const string Running = "RUNNING";
    public const string Paused = "PAUSED";
    public const string Stopped = "STOPPED";
    public const string Failed = "FAILED";
    public const string Restarting = "RESTARTING";
    public const string Unassigned = "UNASSIGNED";

    /// <summary>
    /// Writes the <c>retrying</c> property if the job is running. The status topic and the REST API share its format.
    /// </summary>
    public void WriteRetrying(Utf8JsonWriter json)
    {
        if (State == Running && Retrying is { } retrying)
        {
            json.WriteStartObject("retrying");
            json.WriteNumber("since", retrying.Since.ToUnixTimeMilliseconds());
            json.WriteString("reason", retrying.Reason);
            json.WriteBoolean("failed", retrying.HasFailed);
            json.WriteEndObject();
        }
    }

    /// <summary>
    /// Writes the <c>droppedRecords</c> property. The status topic and the REST API share its format.
    /// </summary>
    public void WriteDropped(Utf8JsonWriter json)
    {
        if (Dropped is not null)
        {
            json.WritePropertyName(DropJson.Member);
            JsonSerializer.Serialize(json, Dropped, DropJson.Default.DropReport);
        }
    }
}

/// <summary>Builds the statuses from their topic, in the record format of Kafka's worker.</summary>
/// <remarks>
/// Keys: <c>status-connector-NAME</c>, <c>status-task-NAME-INDEX</c>, <c>status-topic-TOPIC:connector-NAME</c>.
/// </remarks>
internal sealed class StatusReplay
{
    private const string ConnectorPrefix = "status-connector-";
    private const string TaskPrefix = "status-task-";
    private const string TopicPrefix = "status-topic-";
    private const string TopicSeparator = ":connector-";

    private volatile ImmutableDictionary<string, PluginStatus> _byKey = ImmutableDictionary<string, PluginStatus>.Empty;
    private volatile ImmutableSortedSet<(string Connector, string Topic)> _topics = [];
    private volatile ImmutableDictionary<string, TaskRate> _rates = ImmutableDictionary<string, TaskRate>.Empty;

    /// <returns>Null where none is known.</returns>
    /// <param name="task">Null for the connector itself.</param>
    public PluginStatus? Find(string connector, int? task) =>
        _byKey.GetValueOrDefault(FormatStatusKey(connector, task));

    /// <returns>Records per second; null until the worker that runs the task has measured them.</returns>
    public double? FindRate(JobId task)
    {
        var status = Find(task.Connector, task.Task);
        if (status is null or { State: PluginStatus.Unassigned })
        {
            return null;
        }

        if (status.State != PluginStatus.Running)
        {
            return 0;
        }

        if (!_rates.TryGetValue(TaskRate.FormatKey(task), out var rate) || rate.Worker != status.Worker)
        {
            return null;
        }

        return rate.RecordsPerSecond;
    }

    /// <summary>The topics that a connector has used since it was made or its list was emptied.</summary>
    public IEnumerable<string> ListTopics(string connector) =>
        _topics.Where(topic => topic.Connector == connector).Select(topic => topic.Topic);

    /// <summary>The indexes of all tasks with a status.</summary>
    public IEnumerable<int> ListTasks(string connector)
    {
        var prefix = $"{TaskPrefix}{connector}-";
        return _byKey.Keys.Where(key => key.StartsWith(prefix, StringComparison.Ordinal))
            .Select(key => int.TryParse(key.AsSpan(prefix.Length), out var index) ? index : -1)
            .Where(index => index >= 0);
    }

    /// <param name="status">Null deletes the status.</param>
    /// <param name="generation">Kafka's worker uses the status with the newest generation.</param>
    public static KeyValuePair<string, byte[]?> CreateStatusRecord(
        string connector, int? task, PluginStatus? status, int generation)
    {
        var key = FormatStatusKey(connector, task);
        if (status is null)
        {
            return new(key, null);
        }

        var value = StateJson.Write(json =>
        {
            json.WriteString("state", status.State);
            json.WriteString("trace", status.Trace);
            json.WriteString("worker_id", status.Worker);
            json.WriteNumber("generation", generation);
            json.WriteString("version", status.Version);
            status.WriteRetrying(json);
            status.WriteDropped(json);
            if (!status.Notes.IsEmpty)
            {
                json.WriteStartObject("notes");
                foreach (var (subject, sentence) in status.Notes)
                {
                    json.WriteString(subject, sentence);
                }

                json.WriteEndObject();
            }
        });
        return new(key, value);
    }

    public static KeyValuePair<string, byte[]?> CreateTopicRecord(
        string connector, string topic, int task, DateTimeOffset now, bool isUsed = true)
    {
        var key = $"{TopicPrefix}{topic}{TopicSeparator}{connector}";
        if (!isUsed)
        {
            return new(key, null);
        }

        var value = StateJson.Write(json =>
        {
            json.WriteStartObject("topic");
            json.WriteString("name", topic);
            json.WriteString("connector", connector);
            json.WriteNumber("task", task);
            json.WriteNumber("discoverTimestamp", now.ToUnixTimeMilliseconds());
            json.WriteEndObject();
        });
        return new(key, value);
    }

    public void Apply(ConsumedRecord<string, byte[]> record)
    {
        var key = record.Key ?? "";
        if (key.StartsWith(TopicPrefix, StringComparison.Ordinal))
        {
            var separator = key.IndexOf(TopicSeparator, StringComparison.Ordinal);
            var connector = key[(separator + TopicSeparator.Length)..];
            var topic = key[TopicPrefix.Length..separator];
            _topics = record.Value is null ? _topics.Remove((connector, topic)) : _topics.Add((connector, topic));
        }
        else if (key.StartsWith(TaskRate.Prefix, StringComparison.Ordinal))
        {
            _rates = record.Value is null ? _rates.Remove(key) : _rates.SetItem(key, TaskRate.Parse(record.Value));
        }
        else if (record.Value is null)
        {
            _byKey = _byKey.Remove(key);
        }
        else if (key.StartsWith(ConnectorPrefix, StringComparison.Ordinal)
            || key.StartsWith(TaskPrefix, StringComparison.Ordinal))
        {
            using var document = JsonDocument.Parse(record.Value);
            _byKey = _byKey.SetItem(key, ReadStatus(document.RootElement));
        }
    }

    private static PluginStatus ReadStatus(JsonElement value)
    {
        var status = new PluginStatus(
            value.GetProperty("state").GetString()!,
            FindString(value, "worker_id") ?? "",
            FindString(value, "trace"),
            FindString(value, "version"));
        if (value.TryGetProperty("notes", out var notesJson))
        {
            var notes = notesJson.EnumerateObject()
                .ToImmutableSortedDictionary(property => property.Name, property => property.Value.GetString()!);
            status = status with { Notes = notes };
        }

        if (value.TryGetProperty("retrying", out var retrying))
        {
            var since = DateTimeOffset.FromUnixTimeMilliseconds(retrying.GetProperty("since").GetInt64());
            var reason = FindString(retrying, "reason") ?? "";
            var hasFailed = retrying.GetProperty("failed").GetBoolean();
            status = status with { Retrying = new Retrying(since, reason, hasFailed) };
        }

        if (value.TryGetProperty(DropJson.Member, out var dropped))
        {
            status = status with { Dropped = dropped.Deserialize(DropJson.Default.DropReport) };
        }

        return status;
    }

    private static string FormatStatusKey(string connector, int? task) =>
        task is { } index ? $"{TaskPrefix}{connector}-{index}" : ConnectorPrefix + connector;

    private static string? FindString(JsonElement value, string name) =>
        value.TryGetProperty(name, out var text) ? text.GetString() : null;
}
