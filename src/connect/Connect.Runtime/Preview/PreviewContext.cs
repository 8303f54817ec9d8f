using Microsoft.Extensions.Logging;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>What surrounds the plug-ins of a preview: every source begins at its beginning.</summary>
internal sealed class PreviewContext(string name, WorkerParts parts) : IConnectorContext, ISourceTaskContext, IDisposable
{
    private readonly TaskCompletionSource _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly SemaphoreSlim _newTasks = new(0);

    public string ConnectorName => name;

    public bool IsPreview => true;

    public ILogger Logger { get; } = parts.Logs.CreateLogger($"Milena.Connect.{name}");

    /// <summary>Faults when the connector says that it has failed; never completes otherwise.</summary>
    public Task Failed => _failed.Task;

    public void Tell(string subject, string? sentence) => parts.Tell(name, null, subject, sentence);

    public void RequestNewTasks() => _newTasks.Release();

    public void Fail(Exception cause) => _failed.TrySetException(cause);

    public ValueTask<IReadOnlyDictionary<string, object?>?> FindOffsetAsync(IReadOnlyDictionary<string, object?> partition, CancellationToken cancellation) => parts.Offsets.FindAsync(name, partition, cancellation);

    /// <summary>Completes when the connector has something to divide.</summary>
    public async Task WhenNewTasksAsync(CancellationToken cancellation) => await await Task.WhenAny(_newTasks.WaitAsync(cancellation), _failed.Task);

    public void Dispose() => _newTasks.Dispose();
}
