using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Controller.Balancing;

/// <summary>Keeps a recent measurement of the brokers' disks, for as long as the balancer asks for one.</summary>
/// <param name="log">Receives messages for the operator, one sentence each.</param>
internal sealed class DiskUsageSampler(Action<string> log)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    /// <summary>Allows for the interval, and for two measurements that wait for a silent broker.</summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(30);

    private (Task<Measurement> Task, TimeSpan StartedAt)? _running;
    private (DiskUsage Usage, TimeSpan StartedAt)? _latest;
    private List<string> _reportedProblems = [];

    private sealed record Measurement(DiskUsage Usage, List<string> Problems);

    /// <summary>Starts a measurement if one is due, and never waits for it.</summary>
    /// <returns>Null while there is no recent measurement.</returns>
    public DiskUsage? Sample(MetadataImage image, ControllerContext context, TimeSpan now)
    {
        if (_running is null && IsDue(image, now))
        {
            _running = (MeasureAsync(image, context), now);
        }

        if (_running is { Task.IsCompleted: true } finished)
        {
            _running = null;
            var measurement = finished.Task.GetAwaiter().GetResult();
            _latest = (measurement.Usage, finished.StartedAt);
            ReportNewProblems(measurement.Problems);
        }

        return _latest is { } latest && now - latest.StartedAt <= MaxAge ? latest.Usage : null;
    }

    private bool IsDue(MetadataImage image, TimeSpan now) =>
        _latest is not { } latest || now - latest.StartedAt >= Interval || latest.Usage.Image.Brokers != image.Brokers;

    private static async Task<Measurement> MeasureAsync(MetadataImage image, ControllerContext context)
    {
        var requests = image.Brokers.Values.Where(broker => !broker.Fenced)
            .Select(broker => (BrokerId: broker.Id, Response: context.DescribeLogDirsAsync(broker.Id)))
            .ToList();
        var responses = new Dictionary<int, DescribeLogDirsResponse>();
        var problems = new List<string>();
        foreach (var (brokerId, pendingResponse) in requests)
        {
            if (await pendingResponse.ConfigureAwait(false) is not { } response)
            {
                problems.Add($"Broker {brokerId} does not respond with its disk space, so no replica moves to it");
                continue;
            }

            responses[brokerId] = response;
            if (response.ErrorCode != ErrorCode.None)
            {
                problems.Add(
                    $"Broker {brokerId} refuses to report its disk space ({response.ErrorCode}), so replicas move "
                    + "to it unchecked. Allow the nodes' user Describe on the cluster");
            }
        }

        return new Measurement(new DiskUsage(image, responses, context.Settings), problems);
    }

    private void ReportNewProblems(List<string> problems)
    {
        foreach (var problem in problems.Except(_reportedProblems))
        {
            log(problem);
        }

        _reportedProblems = problems;
    }
}
