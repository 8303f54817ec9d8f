using System.Collections.Concurrent;

namespace Milena.Client.Tests.Plans;

/// <summary>Tells whether this process, or a watched one, has work to do.</summary>
/// <remarks>
/// Linux reports a thread that waits for a core or a disk as busy, however loaded the machine is. On other systems only
/// the thread pool is observed.
/// </remarks>
internal sealed class ProcessActivity
{
    private readonly ConcurrentDictionary<int, bool> _watched = new();
    private long _completedWorkItems;

    public void Watch(int processId) => _watched[processId] = true;

    public void Forget(int processId) => _watched.TryRemove(processId, out _);

    public bool IsBusy()
    {
        if (ThreadPool.PendingWorkItemCount > 0)
        {
            return true;
        }

        if (!OperatingSystem.IsLinux())
        {
            var before = _completedWorkItems;
            _completedWorkItems = ThreadPool.CompletedWorkItemCount;
            return before != _completedWorkItems;
        }

        try
        {
            // The calling thread is one of the busy ones.
            return FindBusyThreads(Environment.ProcessId).Skip(1).Any()
                || _watched.Keys.SelectMany(FindBusyThreads).Any();
        }
        catch (IOException)
        {
            // A thread has just ended, so it was busy a moment ago.
            return true;
        }
    }

    private static IEnumerable<string> FindBusyThreads(int processId) =>
        Directory.EnumerateDirectories($"/proc/{processId}/task").Where(IsThreadBusy);

    private static bool IsThreadBusy(string folder)
    {
        // The file begins with "id (name) state", and a name has at most 15 bytes.
        Span<byte> start = stackalloc byte[40];
        using var file = File.OpenHandle($"{folder}/stat");
        RandomAccess.Read(file, start, fileOffset: 0);
        var state = (char)start[start.LastIndexOf((byte)')') + 2];
        return state is 'R' or 'D';
    }
}
