using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Connect.Api;
using Milena.Connectors.Files;

namespace Milena.Connectors.Tests.Files;

/// <summary>
/// Runs a source connector on a temporary folder as a worker would, keeping its offsets across restarts.
/// </summary>
internal sealed class FolderSource : IConnectorContext, ISourceTaskContext, IAsyncDisposable
{
    private readonly Func<SourceConnector> _create;
    private readonly Dictionary<string, string?> _settings;
    private readonly List<SourceTask> _tasks = [];

    private FolderSource(Func<SourceConnector> create, (string Name, string Value)[] settings)
    {
        _create = create;
        _settings = new Dictionary<string, string?> { ["input.path"] = Input, ["empty.poll.wait.ms"] = "1" };
        foreach (var (name, value) in settings)
        {
            _settings[name] = value;
        }
    }

    public string Input { get; } = Directory.CreateTempSubdirectory("milena-files-").FullName;

    /// <summary>The clock for the tasks. A change takes effect at the next start.</summary>
    public TimeProvider Time { get; set; } = TimeProvider.System;

    /// <summary>Stands in for the check of a secured worker.</summary>
    public Action<string> OnCheckPath { get; set; } = _ => { };

    public string ConnectorName => "shop";

    public ILogger Logger => NullLogger.Instance;

    public ConcurrentQueue<(string Position, string Cause, long Count)> Dropped { get; } = [];

    /// <summary>The current status notices, by subject. The subject is usually a file name.</summary>
    public ConcurrentDictionary<string, string> Reported { get; } = [];

    public Dictionary<string, IReadOnlyDictionary<string, object?>> Offsets { get; } = [];

    public static FolderSource Of<T>(params (string Name, string Value)[] settings)
        where T : SourceConnector, new() => new(() => new T(), settings);

    public static FolderSource OfCsv(params (string Name, string Value)[] settings) =>
        Of<SpoolDirCsvSourceConnector>(settings);

    /// <summary>Writes a file, and sets its modification time to one minute ago.</summary>
    public string Write(string name, string text, Encoding? encoding = null) =>
        Write(name, [.. encoding?.GetPreamble() ?? [], .. (encoding ?? new UTF8Encoding(false)).GetBytes(text)]);

    public string Write(string name, byte[] bytes)
    {
        var path = Path.Combine(Input, name);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllBytes(path, bytes);
        File.SetLastWriteTimeUtc(path, Time.GetUtcNow().UtcDateTime.AddMinutes(-1));
        return path;
    }

    /// <summary>The names of the files in a folder beneath the input, in order.</summary>
    public IReadOnlyList<string> Files(string folder = "") =>
        Directory.Exists(Path.Combine(Input, folder))
            ?
            [
                .. Directory.EnumerateFiles(Path.Combine(Input, folder))
                    .Select(path => Path.GetFileName(path))
                    .Order(StringComparer.Ordinal),
            ]
            : [];

    public async Task<FolderSource> StartAsync(int tasks = 1)
    {
        await using var connector = _create();
        var config = connector.Config.Parse(_settings);
        await connector.StartAsync(this, config, default);
        foreach (var settings in await connector.DivideAsync(tasks, default))
        {
            var task = connector.CreateTask();
            if (task is SpoolTask spool)
            {
                spool.Time = Time;
            }

            _tasks.Add(task);
            await task.StartAsync(this, connector.Config.Parse(settings), default);
        }

        return this;
    }

    public void SetOffset(
        IReadOnlyDictionary<string, object?> partition, IReadOnlyDictionary<string, object?> offset) =>
        Offsets[KeyOf(partition)] = offset;

    /// <summary>Stops, and restarts from the offsets of the records that were read.</summary>
    public async Task RestartAsync(params (string Name, string Value)[] changes)
    {
        await StopAsync();
        foreach (var (name, value) in changes)
        {
            _settings[name] = value;
        }

        await StartAsync();
    }

    /// <summary>Reads <paramref name="count"/> records, and asserts that no more follow.</summary>
    public async Task<IReadOnlyList<SourceRecord>> ReadAsync(int count)
    {
        var records = await PollLoop.RunAsync(PollAsync, records => records.Count >= count, () => Reported.Values);
        Assert.Empty(await PollAsync());
        Assert.Equal(count, records.Count);
        return records;
    }

    /// <summary>Polls each task once, and acknowledges its records.</summary>
    public async Task<IReadOnlyList<SourceRecord>> PollAsync()
    {
        var records = new List<SourceRecord>();
        foreach (var task in _tasks)
        {
            var next = await task.PollAsync(default);
            foreach (var record in next)
            {
                Offsets[KeyOf(record.SourcePartition)] = record.SourceOffset.ToDictionary();
            }

            await task.ArrivedAsync(next, default);
            records.AddRange(next);
        }

        return records;
    }

    public void ReportStatus(string subject, string? sentence)
    {
        if (sentence is null)
        {
            Reported.TryRemove(subject, out _);
        }
        else
        {
            Reported[subject] = sentence;
        }
    }

    public void ReportDropped(string position, string cause, long count = 1) =>
        Dropped.Enqueue((position, cause, count));

    public void CheckPath(string path) => OnCheckPath(path);

    public void RequestNewTasks()
    {
    }

    public IAvroReader CreateAvroReader(string schema) => new Connect.Runtime.AvroReader(schema);

    public void Fail(Exception cause) => Assert.Fail(cause.ToString());

    public ValueTask<IReadOnlyDictionary<string, object?>?> FindOffsetAsync(
        IReadOnlyDictionary<string, object?> partition, CancellationToken cancellation) =>
            new(Offsets.GetValueOrDefault(KeyOf(partition)));

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        Directory.Delete(Input, recursive: true);
    }

    private static string KeyOf(IReadOnlyDictionary<string, object?> partition) =>
        JsonSerializer.Serialize(partition.OrderBy(pair => pair.Key));

    private async Task StopAsync()
    {
        foreach (var task in _tasks)
        {
            await task.DisposeAsync();
        }

        _tasks.Clear();
    }
}
