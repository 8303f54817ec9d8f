using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Mirrors.Failover;

/// <summary>The client's side of a failover. The cluster completes it even if the caller disconnects.</summary>
public static class MirrorFailover
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Forces a cutover, and waits until the copied connectors and queries are started.</summary>
    /// <param name="topics">They may be cut over already.</param>
    /// <returns>The topics, and what was started. A warning names what could not be.</returns>
    /// <exception cref="MirrorRejectedException">The cluster can only cut over, or a topic is gone.</exception>
    public static async Task<(IReadOnlyList<MirrorTopic> Topics, IReadOnlyList<MirrorNote> Notes)> RunAsync(
        AdminClient admin, string name, IReadOnlyList<string> topics, CancellationToken cancellation = default)
    {
        await admin.BeginMirrorFailoverAsync(name, topics, Guid.NewGuid(), cancellation);
        var switched = await admin.SwitchMirrorAsync(name, topics, now: true, TimeSpan.Zero, cancellation);
        if (!switched.Any(topic => topic.Marks.ContainsKey(FailoverMarks.Request)))
        {
            throw new MirrorRejectedException(
                "The topics are cut over, but the quorum's leader runs an earlier version. Start each query with "
                + "RESUME, and each connector with: milena connect apply NAME --unset milena.mirror.token; "
                + "milena connect resume NAME");
        }

        while (true)
        {
            var current = (await admin.DescribeMirrorsAsync(name, cancellation))[0].Topics;
            if (!current.Any(IsIncomplete))
            {
                var reports = current.Select(topic => topic.Marks.GetValueOrDefault(FailoverMarks.Report, ""));
                return (switched, [.. reports.SelectMany(FailoverReport.Parse)]);
            }

            await Task.Delay(PollInterval, cancellation);
        }
    }

    internal static bool IsIncomplete(MirrorTopic topic) =>
        topic.Marks.TryGetValue(FailoverMarks.Request, out var request)
        && topic.Marks.GetValueOrDefault(FailoverMarks.Completed) != request;
}
