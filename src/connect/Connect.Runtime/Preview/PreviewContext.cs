using Microsoft.Extensions.Logging;
using Milena.Connect.Api;
using Milena.Platform;

namespace Milena.Connect.Runtime;

/// <summary>
/// The context of the plug-ins in a preview. It has no offsets, so every source starts from the beginning.
/// </summary>
internal sealed class PreviewContext(string name, WorkerDependencies dependencies, DropCounter dropped)
    : IConnectorContext, ISourceTaskContext, IDisposable
{
    private readonly TaskCompletionSource _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly SemaphoreSlim _newTasks = new(0);

    public string ConnectorName => name;

    public bool IsPreview => true;

    public ILogger Logger { get; } = dependencies.Secrets.CreateRedactingLogger(
        new JobId(name, null), dependencies.Logs.CreateLogger($"Milena.Connect.{name}"));

    /// <summary>Faults when the connector reports a failure; never completes otherwise.</summary>
    public Task Failed => _failed.Task;

    public void ReportStatus(string subject, string? sentence) => dependencies.Tell(name, null, subject, sentence);

    public void ReportDropped(string position, string cause, long count = 1) =>
        dropped.AddDropped(new DropCause(cause, Position: position), count);

    public void CheckPath(string path) => dependencies.Folders?.CheckUse(path);

    public void RequestNewTasks() => _newTasks.Release();

    public void Fail(Exception cause) => _failed.TrySetException(cause);

    public ValueTask<IReadOnlyDictionary<string, object?>?> FindOffsetAsync(
        IReadOnlyDictionary<string, object?> partition, CancellationToken cancellation) =>
        dependencies.Offsets.FindAsync(name, partition, cancellation);

    public IAvroReader CreateAvroReader(string schema) => new AvroReader(schema);

    /// <summary>Completes when the connector requests new tasks.</summary>
    public async Task WhenNewTasksAsync(CancellationToken cancellation)
    {
        var requestOrFailure = await Task.WhenAny(_newTasks.WaitAsync(cancellation), _failed.Task);
        await requestOrFailure;
    }

    public void Dispose() => _newTasks.Dispose();
}
