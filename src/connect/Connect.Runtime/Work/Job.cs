namespace Milena.Connect.Runtime;

/// <summary>What a worker keeps running: a connector, or one of its tasks.</summary>
/// <param name="Task">Null for the connector itself.</param>
internal readonly record struct JobId(string Connector, int? Task)
{
    public override string ToString() => Task is { } index ? $"{Connector}-{index}" : Connector;
}

/// <summary>How a job is to be run.</summary>
/// <param name="Version">A job that runs with another version is restarted.</param>
/// <param name="SettingsVersion">The version of the settings that the user has given the connector.</param>
/// <param name="Create">Creates the job for one run.</param>
internal sealed record JobSpec(JobId Id, long Version, long SettingsVersion, bool IsPaused, Func<IJob> Create);

/// <summary>One run of a job.</summary>
internal interface IJob : IAsyncDisposable
{
    /// <summary>The version of its plug-in; null before it is known.</summary>
    string? Version { get; }

    /// <summary>Pauses or resumes the job. It may be set at any time, even before the job starts.</summary>
    bool IsPaused { set; }

    /// <param name="started">Called when the job has started.</param>
    /// <exception cref="Exception">It has failed.</exception>
    Task RunAsync(Action started, CancellationToken stopping);
}
