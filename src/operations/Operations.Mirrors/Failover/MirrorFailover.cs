using Milena.Client;

namespace Milena.Operations.Mirrors.Failover;

/// <summary>The client's side of a failover. The cluster completes it even if the caller disconnects.</summary>
public static class MirrorFailover
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Forces a cutover, and waits until the copied connectors and queries are started.</summary>
    /// <param name="topics">They may be cut over already.</param>
    /// <returns>The topics, and what was started. A warning names what could not be.</returns>
    /// <exception cref="MirrorRejectedException">A topic is gone.</exception>
    public static async Task<(IReadOnlyList<MirrorTopic> Topics, IReadOnlyList<MirrorNote> Notes)> RunAsync(
        AdminClient admin, string name, IReadOnlyList<string> topics, CancellationToken cancellation = default)
    {
        await admin.BeginMirrorFailoverAsync(name, topics, Guid.NewGuid(), cancellation);
        var switched = await admin.SwitchMirrorAsync(name, topics, now: true, TimeSpan.Zero, cancellation);
        while (true)
        {
            var current = (await admin.DescribeMirrorsAsync(name, cancellation))[0].Topics;
            if (!current.Any(IsIncomplete))
            {
                var report = current.SelectMany(topic => topic.Progress.FailoverReport ?? []);
                return (switched, [.. report.Select(note => new MirrorNote(note.Subject, note.Text, note.IsWarning))]);
            }

            await Task.Delay(PollInterval, cancellation);
        }
    }

    internal static bool IsIncomplete(MirrorTopic topic) =>
        topic.Progress.HasFailover && topic.Progress.CompletedFailoverId != topic.Progress.FailoverId;
}
