using System.Collections.Immutable;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using Milena.Client;

namespace Milena.Connect.Runtime;

/// <summary>
/// Builds the configurations from their topic. It uses the record format of Kafka's worker, so an existing topic can be
/// reused.
/// </summary>
/// <remarks>
/// <code>
/// Key                      Value
/// connector-NAME           the connector's settings, and its owner, which Kafka's workers ignore
/// task-NAME-INDEX          a task's settings
/// commit-NAME              the number of tasks
/// target-state-NAME        started, paused or stopped
/// restart-connector-NAME   a restart request
/// logger-cluster-NAME      a logger's level for all workers
/// tasks-fencing-NAME       the task set whose predecessors are fenced
/// </code>
/// Task settings take effect only with the commit record, so that no task runs with half of a change.
/// </remarks>
internal sealed class ConfigReplay
{
    private const string ConnectorPrefix = "connector-";
    private const string TaskPrefix = "task-";
    private const string CommitPrefix = "commit-";
    private const string TargetPrefix = "target-state-";
    private const string RestartPrefix = "restart-connector-";

    private const string LoggerPrefix = "logger-cluster-";
    private const string FencingPrefix = "tasks-fencing-";
    private const string OwnerMember = "owner";
    private const string FencingTasks = "task-count";
    private const string FencingVersion = "version";

    private readonly Dictionary<string, TargetState> _targets = [];

    /// <summary>
    /// The last fencing record of each connector. An entry outlives its connector, because the old tasks may still be
    /// running when a new connector is created with the same name.
    /// </summary>
    private readonly Dictionary<string, (int Tasks, long Version)> _fencings = [];
    private readonly Dictionary<string, SortedDictionary<int, ImmutableSortedDictionary<string, string?>>> _uncommitted = [];
    private volatile ImmutableSortedDictionary<string, ConnectorConfig> _connectors =
        ImmutableSortedDictionary.Create<string, ConnectorConfig>(StringComparer.Ordinal);

    public ImmutableSortedDictionary<string, ConnectorConfig> Connectors => _connectors;

    /// <summary>Called for requests that come while this worker runs.</summary>
    public event Action<RestartRequest>? RestartRequested;

    /// <summary>
    /// Called with a logger and the level that a user has set for all workers. Requests from before this worker started
    /// are ignored.
    /// </summary>
    public event Action<string, LogLevel>? LogLevelRequested;

    /// <summary>False while the topic's old records are read.</summary>
    public bool IsLive { get; set; }

    public static KeyValuePair<string, byte[]?> CreateConnectorRecord(
        string name, IReadOnlyDictionary<string, string?>? settings, string? owner = null)
    {
        if (settings is null)
        {
            return CreateTombstone(ConnectorPrefix + name);
        }

        return CreateRecord(ConnectorPrefix + name, json =>
        {
            WriteProperties(json, settings);
            if (owner is not null)
            {
                json.WriteString(OwnerMember, owner);
            }
        });
    }

    /// <param name="target">Null deletes the target state.</param>
    public static KeyValuePair<string, byte[]?> CreateTargetRecord(string name, TargetState? target)
    {
        if (target is null)
        {
            return CreateTombstone(TargetPrefix + name);
        }

        return CreateRecord(TargetPrefix + name, json =>
        {
            // Workers before Kafka 3.5 have no STOPPED state and read only this field, so write PAUSED for them.
            json.WriteString("state", target == TargetState.Started ? "STARTED" : "PAUSED");
            json.WriteString("state.v2", target.Value.ToString().ToUpperInvariant());
        });
    }

    /// <summary>
    /// The records that give a connector new tasks. Surplus task records stay in the topic, as in Kafka; the commit
    /// record excludes them.
    /// </summary>
    public static IReadOnlyList<KeyValuePair<string, byte[]?>> CreateTaskRecords(
        string name, IReadOnlyList<IReadOnlyDictionary<string, string?>> tasks)
    {
        var taskRecords = tasks.Select(
            (settings, index) => CreateRecord($"{TaskPrefix}{name}-{index}", json => WriteProperties(json, settings)));
        return [.. taskRecords, CreateRecord(CommitPrefix + name, json => json.WriteNumber("tasks", tasks.Count))];
    }

    public static KeyValuePair<string, byte[]?> CreateRestartRecord(RestartRequest request) =>
        CreateRecord(RestartPrefix + request.Connector, json =>
        {
            json.WriteBoolean("include-tasks", request.IncludeTasks);
            json.WriteBoolean("only-failed", request.OnlyFailed);
            if (request.Task is { } task)
            {
                json.WriteNumber("task", task);
            }
        });

    public static KeyValuePair<string, byte[]?> CreateLogLevelRecord(string logger, LogLevel level) =>
        CreateRecord(LoggerPrefix + logger, json => json.WriteString("level", LogLevels.NameOf(level)));

    /// <summary>The record that says that all tasks before a task set are fenced.</summary>
    /// <param name="tasks">The number of tasks in the set.</param>
    /// <param name="version">
    /// The <see cref="ConnectorConfig.TasksVersion"/> of the set. Kafka's workers do not write it.
    /// </param>
    public static KeyValuePair<string, byte[]?> CreateFencingRecord(string name, int tasks, long version) =>
        CreateRecord(FencingPrefix + name, json =>
        {
            json.WriteNumber(FencingTasks, tasks);
            json.WriteNumber(FencingVersion, version);
        });

    public void Apply(ConsumedRecord<string, byte[]> record)
    {
        var key = record.Key ?? "";
        using var document = record.Value is null ? null : JsonDocument.Parse(record.Value);
        var value = document?.RootElement;
        if (key.StartsWith(ConnectorPrefix, StringComparison.Ordinal))
        {
            SetConnector(key[ConnectorPrefix.Length..], value, record.Offset);
        }
        else if (key.StartsWith(TargetPrefix, StringComparison.Ordinal))
        {
            SetTarget(key[TargetPrefix.Length..], value);
        }
        else if (key.StartsWith(FencingPrefix, StringComparison.Ordinal) && value is { } fencing)
        {
            var taskCount = fencing.GetProperty(FencingTasks).GetInt32();
            var version = fencing.TryGetProperty(FencingVersion, out var member) ? member.GetInt64() : record.Offset;
            SetFencing(key[FencingPrefix.Length..], taskCount, version);
        }
        else if (key.StartsWith(TaskPrefix, StringComparison.Ordinal))
        {
            SetUncommittedTask(key[TaskPrefix.Length..], value);
        }
        else if (key.StartsWith(CommitPrefix, StringComparison.Ordinal) && value is { } commit)
        {
            CommitTasks(key[CommitPrefix.Length..], commit.GetProperty("tasks").GetInt32(), record.Offset);
        }
        else if (IsLive && value is { } request)
        {
            DispatchRequest(key, request);
        }
    }

    private static KeyValuePair<string, byte[]?> CreateRecord(string key, Action<Utf8JsonWriter> writeMembers) =>
        new(key, StateJson.Write(writeMembers));

    private static KeyValuePair<string, byte[]?> CreateTombstone(string key) => new(key, null);

    private static void WriteProperties(Utf8JsonWriter json, IReadOnlyDictionary<string, string?> settings)
    {
        json.WriteStartObject("properties");
        foreach (var (name, value) in settings)
        {
            json.WriteString(name, value);
        }

        json.WriteEndObject();
    }

    private static ImmutableSortedDictionary<string, string?> ReadProperties(JsonElement value) =>
        value.GetProperty("properties").EnumerateObject()
            .ToImmutableSortedDictionary(
                property => property.Name, property => property.Value.GetString(), StringComparer.Ordinal);

    private void DispatchRequest(string key, JsonElement request)
    {
        if (key.StartsWith(LoggerPrefix, StringComparison.Ordinal))
        {
            if (LogLevels.Find(request.GetProperty("level").GetString()) is { } level)
            {
                LogLevelRequested?.Invoke(key[LoggerPrefix.Length..], level);
            }
        }
        else if (key.StartsWith(RestartPrefix, StringComparison.Ordinal))
        {
            RestartRequested?.Invoke(ReadRestartRequest(key[RestartPrefix.Length..], request));
        }
    }

    private static RestartRequest ReadRestartRequest(string connector, JsonElement request)
    {
        var includeTasks = request.GetProperty("include-tasks").GetBoolean();
        var onlyFailed = request.GetProperty("only-failed").GetBoolean();
        int? task = request.TryGetProperty("task", out var index) ? index.GetInt32() : null;
        return new RestartRequest(connector, includeTasks, onlyFailed) { Task = task };
    }

    /// <param name="taskId"><c>NAME-INDEX</c>. A record with any other id is ignored.</param>
    private void SetUncommittedTask(string taskId, JsonElement? value)
    {
        var dash = taskId.LastIndexOf('-');
        if (dash <= 0 || !int.TryParse(taskId.AsSpan(dash + 1), out var index))
        {
            return;
        }

        var tasks = GetOrCreateUncommittedTasks(taskId[..dash]);
        tasks[index] = value is { } settings
            ? ReadProperties(settings)
            : ImmutableSortedDictionary<string, string?>.Empty;
    }

    private SortedDictionary<int, ImmutableSortedDictionary<string, string?>> GetOrCreateUncommittedTasks(string name)
    {
        if (!_uncommitted.TryGetValue(name, out var tasks))
        {
            tasks = [];
            _uncommitted[name] = tasks;
        }

        return tasks;
    }

    private void SetConnector(string name, JsonElement? value, long offset)
    {
        if (value is not { } settings)
        {
            _connectors = _connectors.Remove(name);
            _targets.Remove(name);
            _uncommitted.Remove(name);
            return;
        }

        var old = _connectors.GetValueOrDefault(name);
        var connector = (old ?? CreateEmptyConnector(name)) with
        {
            Settings = ReadProperties(settings),
            Owner = settings.TryGetProperty(OwnerMember, out var owner) ? owner.GetString() : null,
            Version = offset,
        };
        if (old is null)
        {
            connector = connector with { AsCreated = connector };
        }

        _connectors = _connectors.SetItem(name, connector);
    }

    private ConnectorConfig CreateEmptyConnector(string name)
    {
        var (fencedTasks, fencedVersion) = _fencings.GetValueOrDefault(name, (0, -1));
        return new ConnectorConfig(
            name, ImmutableSortedDictionary<string, string?>.Empty, _targets.GetValueOrDefault(name), [])
        {
            FencedTasks = fencedTasks,
            FencedVersion = fencedVersion,
        };
    }

    private void SetTarget(string name, JsonElement? value)
    {
        if (value is not { } target)
        {
            // Kafka's worker deletes the target state only together with the connector.
            _targets.Remove(name);
            return;
        }

        if (!target.TryGetProperty("state.v2", out var stateJson) || stateJson.ValueKind != JsonValueKind.String)
        {
            stateJson = target.GetProperty("state");
        }

        var text = stateJson.GetString();
        if (!Enum.TryParse<TargetState>(text, ignoreCase: true, out var state))
        {
            throw new FormatException($"'{text}' is no state of a connector");
        }

        _targets[name] = state;
        if (_connectors.TryGetValue(name, out var connector))
        {
            _connectors = _connectors.SetItem(name, connector with { Target = _targets[name] });
        }
    }

    private void SetFencing(string name, int tasks, long version)
    {
        _fencings[name] = (tasks, version);
        if (_connectors.TryGetValue(name, out var connector))
        {
            _connectors = _connectors.SetItem(name, connector with { FencedTasks = tasks, FencedVersion = version });
        }
    }

    private void CommitTasks(string name, int count, long offset)
    {
        var tasks = GetOrCreateUncommittedTasks(name);
        if (!_connectors.TryGetValue(name, out var connector))
        {
            return;
        }

        // Compaction may have replaced a task's record with a later one that was never committed. In that case the
        // connector gets no tasks, which makes it generate them again.
        var isComplete = Enumerable.Range(0, count).All(tasks.ContainsKey);
        var committedTasks = isComplete ? tasks.Values.Take(count) : [];
        _connectors = _connectors.SetItem(name, connector with { Tasks = [.. committedTasks], TasksVersion = offset });
    }
}
