using Milena.Client;
using Milena.Model;

namespace Milena.Connect.Runtime;

/// <summary>Holds a task back while this cluster is not the active site of its topics. Not thread-safe.</summary>
/// <param name="isSink">Whether the task only reads its topics, which it may do while they are mirrored.</param>
internal sealed class StandbyWatch(TaskRunner task, AdminClient admin, bool isSink)
{
    private const string NoteSubject = "standby";

    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan WaitInterval = TimeSpan.FromSeconds(1);

    private readonly TimeProvider _time = task.Setup.Parts.Time;

    /// <summary>The timestamp from which the next check of each topic is timed.</summary>
    private readonly Dictionary<string, long> _checkedAt = [];

    public bool IsCheckDue(string topic) =>
        !_checkedAt.TryGetValue(topic, out var checkedAt) || _time.GetElapsedTime(checkedAt) >= CheckInterval;

    /// <summary>Waits until no topic holds the task back, and shows the reason in its status meanwhile.</summary>
    public async Task WaitUntilActiveAsync(IReadOnlyCollection<string> topics, CancellationToken cancellation)
    {
        var isRunning = topics.All(_checkedAt.ContainsKey);
        string? shownReason = null;
        while (true)
        {
            string? reason;
            try
            {
                reason = await FindReasonAsync(topics, isRunning, cancellation);
            }
            catch (ClientException e) when (e.IsRetriable)
            {
                reason = $"The task waits for the cluster. {e.Message}";
            }

            if (reason != shownReason)
            {
                task.ReportFailure(NoteSubject, reason);
                shownReason = reason;
            }

            if (reason is null)
            {
                return;
            }

            await Task.Delay(WaitInterval, cancellation);
        }
    }

    /// <param name="isRunning">Whether the task uses them already; see <see cref="Standby.StopsWriters"/>.</param>
    /// <returns>Why the task must not use the topics now; null if it may.</returns>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public async Task<string?> FindReasonAsync(
        IReadOnlyCollection<string> topics, bool isRunning, CancellationToken cancellation)
    {
        if (topics.Count == 0)
        {
            return null;
        }

        foreach (var (topic, standby) in await admin.DescribeStandbyAsync(topics, brokerId: null, cancellation))
        {
            var holdsWriters = isRunning ? standby.StopsWriters : !standby.IsActive;
            var readsMirror = isSink && standby.Role == SiteRole.Mirrored;
            if (holdsWriters && !readsMirror)
            {
                return standby.Explain(topic);
            }
        }

        PostponeChecks(topics);
        return null;
    }

    public void PostponeChecks(IEnumerable<string> topics)
    {
        foreach (var topic in topics)
        {
            _checkedAt[topic] = _time.GetTimestamp();
        }
    }
}
