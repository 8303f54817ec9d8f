using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>The identity, settings and dependencies from which a task is created.</summary>
/// <param name="Index">The zero-based position among the connector's tasks.</param>
/// <param name="ConnectorSettings">As the user gave them, with references to secrets resolved.</param>
/// <param name="Settings">The settings that the connector gave to this task. They override the connector's own.</param>
internal sealed record TaskSetup(
    string Connector,
    int Index,
    IReadOnlyDictionary<string, string?> ConnectorSettings,
    IReadOnlyDictionary<string, string?> Settings,
    WorkerDependencies Parts)
{
    /// <summary>
    /// The version of the task set to which this task belongs: <see cref="ConnectorConfig.TasksVersion"/>.
    /// </summary>
    public long Version { get; init; }

    public ConnectorOwner Owner { get; init; } = ConnectorOwner.Unrestricted;

    /// <summary>The connector's settings, overridden by those of this task.</summary>
    public IReadOnlyDictionary<string, string?> AllSettings { get; } =
        ConnectorSettings.Concat(Settings)
            .GroupBy(setting => setting.Key)
            .ToDictionary(group => group.Key, group => group.Last().Value);
}

/// <summary>What all tasks of a worker share.</summary>
/// <param name="WorkerSettings">Defaults for connectors, such as <c>key.converter</c>.</param>
/// <param name="Resolve">Puts the secrets of configuration providers into settings.</param>
/// <param name="Tell">
/// Sets a note in the status, given connector, task, subject and sentence: see
/// <see cref="IPluginContext.ReportStatus"/>. The task is null for the connector itself.
/// </param>
/// <param name="UseTopic">
/// Called with a connector and each topic that it reads or writes: <c>GET /connectors/{name}/topics</c> shows them.
/// </param>
internal sealed record WorkerDependencies(
    MilenaClient Client,
    Schemas.ISchemaRegistry? Schemas,
    PluginCatalog Plugins,
    ISourceOffsets Offsets,
    IReadOnlyDictionary<string, string?> WorkerSettings,
    Func<IReadOnlyDictionary<string, string?>, IReadOnlyDictionary<string, string?>> Resolve,
    Action<string, int?, string, string?> Tell,
    Action<string, string> UseTopic,
    ILoggerFactory Logs,
    TimeProvider Time)
{
    /// <summary>
    /// Keeps tasks of earlier task sets from writing. Null if there is no group of workers, as in a preview.
    /// </summary>
    public TaskFence? Fence { get; init; }

    /// <summary>Null where no status is kept, as in a preview.</summary>
    public FailureTracker? Failures { get; init; }

    /// <summary>Null where no status is kept, as in a preview.</summary>
    public JobDrops? Drops { get; init; }

    /// <inheritdoc cref="Drops"/>
    public TaskRates? Rates { get; init; }

    /// <inheritdoc cref="ConnectOptions.Folders"/>
    public AllowedFolders? Folders { get; init; }

    /// <summary>Returns the permissions of a <see cref="ConnectorConfig.Owner"/>; null if one is missing.</summary>
    public Func<string?, ConnectorOwner?> FindOwner { get; init; } = _ => ConnectorOwner.Unrestricted;

    public JobSecrets Secrets { get; init; } = new();

    /// <summary>Called when a task has committed its offsets.</summary>
    public Action? Committed { get; init; }

    /// <summary>The topic that stores <see cref="Offsets"/>.</summary>
    public string OffsetTopic { get; init; } = new ConnectOptions().OffsetTopic;

    /// <summary>Sets a plug-in's note, and begins or ends the failure of that subject.</summary>
    public void SetNote(JobId job, string subject, string? sentence, bool isFailure)
    {
        Tell(job.Connector, job.Task, subject, sentence);
        Failures?.Set(job, subject, isFailure ? sentence : null);
    }
}
