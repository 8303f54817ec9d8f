using Milena.Client;

namespace Milena.SchemaRegistry.Storage;

/// <summary>
/// Finds out why a cluster leaves requests without a response. Without it, clients would wait for a time-out that
/// explains nothing.
/// </summary>
internal static class ClusterDiagnosis
{
    /// <summary>How long work may take before the cluster is checked.</summary>
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    /// <summary>How long a cluster may leave a simple request without a response.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(3);

    /// <summary>One failed check is not enough: a cluster is silent for a second or two while leaders change.</summary>
    private const int MaxFailedChecks = 2;

    /// <summary>Cancels slow work early if the state of the cluster explains the delay.</summary>
    /// <exception cref="TimeoutException">The message is that explanation.</exception>
    public static async Task<T> RunWithDiagnosisAsync<T>(
        MilenaClient client,
        RegistryOptions options,
        Func<CancellationToken, Task<T>> work,
        CancellationToken cancellation)
    {
        using var workCancellation = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var workTask = work(workCancellation.Token);
        string? failure = null;
        var failedChecks = 0;
        while (failedChecks < MaxFailedChecks && !cancellation.IsCancellationRequested)
        {
            await ((Task)workTask)
                .WaitAsync(CheckInterval, options.Time, workCancellation.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (workTask.IsCompleted)
            {
                return await workTask;
            }

            failure = await FindClusterProblemAsync(client, options.Topic, options.Time, workCancellation.Token);
            failedChecks = failure is null ? 0 : failedChecks + 1;
        }

        await workCancellation.CancelAsync();
        try
        {
            return await workTask;
        }
        catch (OperationCanceledException e) when (failure is not null)
        {
            throw new TimeoutException(failure, e);
        }
    }

    /// <returns>A description of the problem, or null if none was found.</returns>
    private static async Task<string?> FindClusterProblemAsync(
        MilenaClient client, string topic, TimeProvider time, CancellationToken cancellation)
    {
        var hasLeader = true;
        var brokerResponds = IsAnsweredInTimeAsync(
            token => client.Admin.DescribeClusterAsync(cancellation: token), time, cancellation);
        var controllerResponds = IsAnsweredInTimeAsync(
            token => client.Admin.DescribeQuorumAsync(token), time, cancellation);
        await Task.WhenAll(
            brokerResponds, controllerResponds, IsAnsweredInTimeAsync(CheckLeadersAsync, time, cancellation));
        if (!await brokerResponds)
        {
            return "No broker of the cluster responds.";
        }

        if (!await controllerResponds)
        {
            return "The cluster has no controller: more than half of its controllers must run.";
        }

        return hasLeader ? null : $"The topic {topic} has no leader: the brokers that hold it do not run.";

        async Task CheckLeadersAsync(CancellationToken token)
        {
            var description = await client.Admin.DescribeTopicAsync(topic, cancellation: token);
            hasLeader = description.Partitions.All(partition => partition.Leader is not null);
        }
    }

    /// <summary>Whether the cluster responds in time. An error counts as a response.</summary>
    private static async Task<bool> IsAnsweredInTimeAsync(
        Func<CancellationToken, Task> request, TimeProvider time, CancellationToken cancellation)
    {
        using var deadline = new Deadline(RequestTimeout, time, cancellation);
        try
        {
            await request(deadline.Token);
            return true;
        }
        catch (ClientException)
        {
            return true;
        }
        catch (OperationCanceledException)
        {
            // Cancellation by the caller is not a timeout, so it does not count against the cluster.
            return cancellation.IsCancellationRequested;
        }
    }
}
