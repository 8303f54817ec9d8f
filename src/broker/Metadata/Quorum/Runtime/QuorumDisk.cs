using Milena.Platform;
using Milena.Storage;

namespace Milena.Metadata.Quorum;

/// <summary>
/// The thread that waits for the disk: it writes the election state, flushes the log, and reports each completion.
/// </summary>
/// <remarks>
/// Requests that arrive during a write are merged. A write that fails for a temporary shortage of resources is retried,
/// so it only appears slow. After any other failure the thread writes nothing more.
/// </remarks>
internal sealed class QuorumDisk(
    QuorumLog log, Action<long> electionWritten, Action<int, long> flushed, Action<Exception> failed)
{
    /// <summary>
    /// One minute of retries. The node then leaves the cluster until the shortage is over, so that other nodes take
    /// over its partitions.
    /// </summary>
    private const int MaxRetries = 600;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(100);

    private readonly Lock _lock = new();
    private readonly Lock _extentLock = new();
    private (long Version, ElectionState State)? _pendingElection;
    private (int Generation, long EndOffset)? _pendingFlush;
    private (int Generation, long EndOffset)? _activeFlush;
    private LogExtent? _extent;
    private int _storedGeneration;
    private volatile bool _stopping;
    private volatile IWorkThread? _thread;

    public void Start(IThreadFactory threads)
    {
        _thread = threads.StartWorkThread("milena.quorum-disk");
        _thread.Enqueue(WritePending);
    }

    public void Write(long version, ElectionState state)
    {
        lock (_lock)
        {
            _pendingElection = (version, state);
        }

        _thread?.Enqueue(WritePending);
    }

    /// <param name="endOffset">The current end of the log in that generation.</param>
    /// <param name="extent">Stored after the flush, before the flush is reported.</param>
    public void Flush(int generation, long endOffset, LogExtent extent)
    {
        lock (_lock)
        {
            if (_pendingFlush == (generation, endOffset)
                || (_pendingFlush is null && _activeFlush == (generation, endOffset)))
            {
                return;
            }

            _pendingFlush = (generation, endOffset);
            _extent = extent;
        }

        _thread?.Enqueue(WritePending);
    }

    /// <summary>Stores the extent of a generation of the log, unless a later generation's is stored.</summary>
    /// <remarks>Unlike the other methods, it blocks the caller's thread, and throws during a shortage.</remarks>
    public void WriteExtent(int generation, LogExtent extent)
    {
        lock (_extentLock)
        {
            // A flush that began before a truncation may end after it.
            if (generation >= _storedGeneration)
            {
                log.WriteExtent(extent);
                _storedGeneration = generation;
            }
        }
    }

    /// <summary>Stops after the current operation. Pending requests are dropped.</summary>
    public Task StopAsync()
    {
        lock (_lock)
        {
            _stopping = true;
        }

        return _thread?.StopAsync() ?? Task.CompletedTask;
    }

    private void WritePending()
    {
        (long Version, ElectionState State)? election;
        LogExtent? extent;
        lock (_lock)
        {
            if (_stopping)
            {
                return;
            }

            election = _pendingElection;
            _pendingElection = null;
            _activeFlush = _pendingFlush;
            _pendingFlush = null;
            extent = _extent;
        }

        try
        {
            WriteAndFlush(election, extent);
        }
        catch (Exception error)
        {
            _stopping = true;
            failed(error);
        }
    }

    private void RetryDuringShortage(Action write)
    {
        for (var retries = 0; ; retries++)
        {
            try
            {
                write();
                return;
            }
            catch (Exception error) when (error.IsShortage() && log.IsUsable && retries < MaxRetries && !_stopping)
            {
                Thread.Sleep(RetryDelay);
            }
        }
    }

    private void WriteAndFlush((long Version, ElectionState State)? election, LogExtent? extent)
    {
        // Write the election state before the log, because an election is waiting for it.
        if (election is { } state)
        {
            RetryDuringShortage(() => log.WriteElectionState(state.State));
            electionWritten(state.Version);
        }

        if (_activeFlush is { } target)
        {
            RetryDuringShortage(log.Flush);
            RetryDuringShortage(() => WriteExtent(target.Generation, extent!));
            lock (_lock)
            {
                _activeFlush = null;
            }

            flushed(target.Generation, target.EndOffset);
        }
    }
}
