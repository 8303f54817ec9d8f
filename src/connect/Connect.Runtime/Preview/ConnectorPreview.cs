using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Connect.Api;
using Milena.Connect.Runtime.Rest;
using Milena.Http;
using Milena.Platform;

namespace Milena.Connect.Runtime;

/// <summary>
/// Tries a connector's configuration without a cluster. Nothing is stored, and no records are acknowledged to the
/// source.
/// </summary>
public sealed class ConnectorPreview : IAsyncDisposable
{
    private const string DefaultName = "preview";

    /// <summary>
    /// Registry settings that a preview ignores. It keeps schemas in memory, whatever registry the configuration names.
    /// </summary>
    private static readonly string[] IgnoredRegistrySettings =
        ["schema.registry.url", "auto.register.schemas", "use.latest.version"];

    private readonly WorkerDependencies _dependencies;
    private readonly Action<string> _report;
    private readonly string _name;
    private readonly IReadOnlyDictionary<string, string?> _unresolvedSettings;
    private readonly IReadOnlyDictionary<string, string?> _settings;
    private readonly Plugin _plugin;
    private readonly DropCounter _dropped = new(TimeProvider.System);

    /// <param name="json">
    /// The body of a request that creates the connector, <c>{"name": …, "config": {…}}</c>, or only its settings.
    /// </param>
    /// <param name="tell">Receives notes about what the connector does, such as defaults that it has chosen.</param>
    /// <exception cref="ConfigException">The JSON cannot be read, or names an unknown connector.</exception>
    public ConnectorPreview(string json, PluginCatalog plugins, Action<string> tell, ILoggerFactory logs)
        : this(json, plugins, LocalWorkerSettings, new ConfigProviders(LocalWorkerSettings).Resolve, tell, logs)
    {
    }

    /// <summary>
    /// Tries a configuration as a worker would run it: with the worker's settings, and only with the secrets that it
    /// gives to connectors.
    /// </summary>
    /// <inheritdoc cref="ConnectorPreview(string, PluginCatalog, Action{string}, ILoggerFactory)"/>
    internal ConnectorPreview(string json, WorkerDependencies worker, Action<string> report)
        : this(json, worker.Plugins, worker.WorkerSettings, worker.Resolve, report, worker.Logs)
    {
        _dependencies = _dependencies with { Folders = worker.Folders };
    }

    private ConnectorPreview(
        string json,
        PluginCatalog plugins,
        IReadOnlyDictionary<string, string?> workerSettings,
        Func<IReadOnlyDictionary<string, string?>, IReadOnlyDictionary<string, string?>> resolve,
        Action<string> report,
        ILoggerFactory logs)
    {
        _report = note => report(Hide(note));
        _dependencies = new WorkerDependencies(
            MilenaClient.Connect(new NoCluster(), "preview:9092"),
            new PreviewSchemas(),
            plugins,
            new NoOffsets(),
            workerSettings,
            resolve,
            (_, _, subject, sentence) => ReportNote(subject, sentence),
            (_, _) => { },
            logs,
            TimeProvider.System);
        (_name, _unresolvedSettings) = ParseConfiguration(json);
        _settings = _dependencies.Resolve(_unresolvedSettings);
        _dependencies.Secrets.Set(
            new JobId(_name, Task: null), new ConnectorSecrets(_unresolvedSettings, _dependencies).CreateRedactor());
        _plugin = ConnectorSettings.GetConnectorPlugin(_name, _settings, plugins);
    }

    /// <summary>
    /// Worker settings with all config providers enabled: the configuration, files and variables all belong to the user
    /// who runs the preview.
    /// </summary>
    private static Dictionary<string, string?> LocalWorkerSettings { get; } = new(new ConnectOptions().Settings)
    {
        ["config.providers"] = "file,directory,env",
        ["config.providers.file.class"] = "FileConfigProvider",
        ["config.providers.directory.class"] = "DirectoryConfigProvider",
        ["config.providers.env.class"] = "EnvVarConfigProvider",
    };

    public bool IsSource => _plugin.Kind == PluginKind.Source;

    /// <summary>
    /// How many records the source, a transform or a converter has dropped. The notes name the last cause.
    /// </summary>
    public long DroppedRecords => _dropped.Total;

    /// <summary>Redacts the connector's secrets from a text, such as an error message.</summary>
    public string Hide(string text) => _dependencies.Secrets.Of(new JobId(_name, Task: null)).Hide(text);

    /// <summary>Checks all settings as a worker does. Warnings become notes.</summary>
    /// <returns>The error messages; empty if the settings are valid.</returns>
    public async Task<IReadOnlyList<string>> FindProblemsAsync(CancellationToken cancellation)
    {
        try
        {
            var (results, warnings) = await Validation.CheckAsync(_dependencies, _unresolvedSettings, cancellation);
            foreach (var warning in warnings)
            {
                _report(warning.Message);
            }

            return [.. results.SelectMany(result => result.Errors).Distinct()];
        }
        catch (RejectedException e)
        {
            return [e.Message];
        }
    }

    /// <summary>Describes what a sink would do.</summary>
    public IEnumerable<string> Describe()
    {
        var (names, pattern) = RunnerSettings.ReadTopics(_settings);
        var maxTasks = ConnectorSettings.Common.Parse(_settings).GetInt(ConnectorSettings.MaxTasks);
        using var converters =
            new RecordConverters(_dependencies.Plugins, _dependencies.Schemas, _settings, _dependencies.WorkerSettings);
        var topics = string.Join(", ", names);
        if (pattern is not null)
        {
            topics = $"each topic that matches {_settings[RunnerSettings.TopicPattern]}";
        }

        yield return $"{_name} would read {topics}, as the group {SinkGroup.Of(_name, _settings)}";
        yield return $"with {converters.KeyClass} for keys and {converters.ValueClass} for values";
        if (_settings.ListOf(ConnectorSettings.Transforms) is { Length: > 0 } transforms)
        {
            yield return $"through the transforms {string.Join(", ", transforms)}";
        }

        var tasks = maxTasks == 1 ? "one task" : $"up to {maxTasks} tasks";
        yield return $"into {_plugin.ClassName} {_plugin.Version}, in {tasks}";
    }

    /// <summary>
    /// Runs a source, with transforms and converters, until it has returned the given number of records.
    /// </summary>
    /// <param name="timeout">How long to wait for each record. After that the sequence ends.</param>
    /// <exception cref="Exception">Whatever the connector has thrown.</exception>
    public async IAsyncEnumerable<PreviewRecord> ReadAsync(
        int count, TimeSpan timeout, [EnumeratorCancellation] CancellationToken cancellation)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        // A capacity of one makes the tasks wait for the caller, so that they do not read far ahead of what is shown.
        var records = Channel.CreateBounded<PreviewRecord>(1);
        var running = ServiceThreads.Run(() => RunConnectorAsync(records.Writer, ending.Token), CancellationToken.None);
        try
        {
            for (var returnedCount = 0; returnedCount < count; returnedCount++)
            {
                using var wait = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
                wait.CancelAfter(timeout);
                PreviewRecord record;
                try
                {
                    record = await records.Reader.ReadAsync(wait.Token);
                }
                catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
                {
                    var subject = returnedCount == 0 ? "No record" : "No further record";
                    _report($"{subject} came within {timeout.TotalSeconds:0} s.");
                    break;
                }
                catch (ChannelClosedException e) when (e.InnerException is { } cause)
                {
                    throw cause;
                }

                yield return record;
            }
        }
        finally
        {
            await ending.CancelAsync();
            // Do not wait longer for a plug-in that does not stop: it ends with the program.
            await running.WaitAsync(timeout, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (_dropped.Total > 0)
            {
                _report(_dropped.Report().ToString());
            }
        }
    }

    public ValueTask DisposeAsync() => _dependencies.Client.DisposeAsync();

    private static (string Name, IReadOnlyDictionary<string, string?> Settings) ParseConfiguration(string json)
    {
        try
        {
            using var document = JsonDocument.Parse(
                json,
                new JsonDocumentOptions { AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip });
            var root = document.RootElement;
            var hasConfig = root.ValueKind == JsonValueKind.Object && root.TryGetProperty("config", out _);
            var settings = ConnectRequests.ReadSettings(hasConfig ? root.GetProperty("config") : root);
            var name = settings.GetValueOrDefault(ConnectorSettings.Name);
            if (name is null && hasConfig && root.TryGetProperty("name", out var nameJson))
            {
                name = nameJson.ToString();
            }

            name ??= DefaultName;
            settings[ConnectorSettings.Name] = name;
            foreach (var setting in IgnoredRegistrySettings)
            {
                settings.Remove($"{ConnectorSettings.KeyConverter}.{setting}");
                settings.Remove($"{ConnectorSettings.ValueConverter}.{setting}");
            }

            return (name, settings);
        }
        catch (Exception e) when (e is JsonException or RejectedException)
        {
            throw new ConfigException($"The configuration cannot be read: {e.Message}", e);
        }
    }

    private async Task RunConnectorAsync(ChannelWriter<PreviewRecord> records, CancellationToken cancellation)
    {
        try
        {
            await using var connector = _plugin.Create<SourceConnector>();
            using var context = new PreviewContext(_name, _dependencies, _dropped);
            await connector.StartAsync(context, connector.Config.Parse(_settings), cancellation);
            var maxTasks = ConnectorSettings.Common.Parse(_settings).GetInt(ConnectorSettings.MaxTasks);
            var taskSettings = await connector.DivideAsync(maxTasks, cancellation);
            while (taskSettings.Count == 0)
            {
                await context.WhenNewTasksAsync(cancellation);
                taskSettings = await connector.DivideAsync(maxTasks, cancellation);
            }

            using var stopTasks = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            var tasks = taskSettings.Select(StartTask).ToList();

            // A task ends only with an exception. Stop the others, then rethrow the first one.
            var firstEnded = await Task.WhenAny([.. tasks, context.Failed]);
            await stopTasks.CancelAsync();
            await Task.WhenAll(tasks).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await firstEnded;

            Task StartTask(IReadOnlyDictionary<string, string?> settings) => ServiceThreads.Run(
                () => new PreviewTask(_plugin, _settings, settings, context, _dependencies)
                    .RunAsync(records, stopTasks.Token),
                CancellationToken.None);
        }
        catch (Exception e)
        {
            records.TryComplete(e);
        }
    }

    private void ReportNote(string subject, string? sentence)
    {
        if (sentence is not null)
        {
            // Do not repeat the subject. A message about a position in a file already starts with the file name.
            var isNamed = sentence.StartsWith(subject, StringComparison.Ordinal)
                && sentence[subject.Length..] is [',' or ':' or ' ', ..];
            _report(isNamed ? sentence : $"{subject}: {sentence}");
        }
    }

    private sealed class NoOffsets : ISourceOffsets
    {
        public ValueTask<IReadOnlyDictionary<string, object?>?> FindAsync(
            string connector, IReadOnlyDictionary<string, object?> partition, CancellationToken cancellation) =>
            new((IReadOnlyDictionary<string, object?>?)null);

        public Task WriteAsync(
            string connector,
            IReadOnlyList<KeyValuePair<IReadOnlyDictionary<string, object?>, IReadOnlyDictionary<string, object?>?>> offsets,
            CancellationToken cancellation) =>
            Task.CompletedTask;

        public Task<IReadOnlyList<SourceOffset>> ListAsync(string connector, CancellationToken cancellation) =>
            Task.FromResult<IReadOnlyList<SourceOffset>>([]);

        public ValueTask<OffsetRecords> RecordsOfAsync(
            string connector,
            IReadOnlyList<KeyValuePair<IReadOnlyDictionary<string, object?>, IReadOnlyDictionary<string, object?>?>> offsets,
            CancellationToken cancellation) =>
            throw new NotSupportedException("A preview stores no offsets.");
    }
}
