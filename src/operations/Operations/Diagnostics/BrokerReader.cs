using System.Globalization;
using Milena.Client;
using Milena.Model;
using Milena.Platform;
using Milena.Protocol;

namespace Milena.Operations.Diagnostics;

/// <summary>Asks one broker about itself: its log directories, its disk reserve and its reports.</summary>
internal sealed class BrokerReader(AdminClient admin)
{
    /// <summary>
    /// How often to query again a broker that reports no quorum leader, so that an election is not seen as an outage.
    /// </summary>
    private const int ElectionRetries = 8;

    private static readonly TimeSpan ElectionPause = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// The sentinel for a denied request. It is compared by reference, to distinguish it from the empty response of an
    /// Apache Kafka broker, which has no disk reserve.
    /// </summary>
    private static readonly Dictionary<string, ConfigEntry> RefusedSettings = [];

    /// <summary>Whether to read broker settings. False if the client is known to lack the permission.</summary>
    public bool ReadsSettings { get; init; } = true;

    /// <param name="sized">The partitions whose replica sizes to read; null for all.</param>
    /// <param name="deadline">
    /// If this is cancelled before a response arrives, the broker is reported as silent. An error counts as a response.
    /// </param>
    public async Task<BrokerFacts> ReadAsync(
        int id, IReadOnlyCollection<TopicPartition>? sized, CancellationToken deadline)
    {
        var broker = new BrokerFacts(id) { IsSilent = true };
        try
        {
            broker = await ReadOnceAsync(id, sized, deadline).ConfigureAwait(false) ?? broker;
            for (var retry = 0; broker.IsCutOff && retry < ElectionRetries; retry++)
            {
                await Task.Delay(ElectionPause, deadline).ConfigureAwait(false);
                broker = await ReadOnceAsync(id, sized, deadline).ConfigureAwait(false) ?? broker;
            }

            return broker;
        }
        catch (OperationCanceledException) when (deadline.IsCancellationRequested)
        {
            return broker;
        }
    }

    /// <summary>Finds out whether a leader responds, by a request that needs no rights on the cluster.</summary>
    /// <param name="ledPartitions">
    /// The partitions that the broker leads. If there are none, no probe is possible and the broker counts as alive.
    /// </param>
    public async Task<BrokerFacts> ProbeAsync(
        int id, IEnumerable<TopicPartition> ledPartitions, CancellationToken deadline)
    {
        try
        {
            var wanted = ledPartitions.Take(1).ToDictionary(partition => partition, _ => OffsetSpec.Earliest);
            var offsets = await admin.ListOffsetsAsync(wanted, cancellation: deadline).ConfigureAwait(false);
            var isSilent = offsets.Errors.Values.Any(
                error => error.Code != ErrorCode.UnknownTopicOrPartition && IsUnreachable(error));
            return new(id) { IsSilent = isSilent, AreDisksHidden = true };
        }
        catch (OperationCanceledException) when (deadline.IsCancellationRequested)
        {
            return new(id) { IsSilent = true };
        }
    }

    /// <summary>
    /// Reads the cluster's connectors or queries from the first of these brokers whose service responds.
    /// </summary>
    /// <param name="timeout">For each broker.</param>
    /// <returns>Null if there is no broker to ask.</returns>
    public async Task<Listing<T>?> ListAsync<T>(
        IEnumerable<BrokerFacts> brokers, ReportKind kind, TimeSpan timeout, CancellationToken cancellation)
    {
        // Try at most two brokers, so that a service that fails everywhere does not exhaust the health check's time.
        Listing<T>? listing = null;
        foreach (var broker in brokers.Take(2))
        {
            listing = await ResponseTimeout.OrNullAsync(
                deadline => NodeReport.ReadAsync<Listing<T>>(admin, broker.Id, kind, deadline), timeout, cancellation)
                .ConfigureAwait(false);
            listing ??= new([], $"broker {broker.Id} does not respond.");
            if (listing.Problem is null)
            {
                break;
            }
        }

        return listing;
    }

    private static DirectoryFacts CreateDirectoryFacts(LogDirectory directory, string? reserve)
    {
        long? reservedBytes = null;
        if (directory.TotalBytes is { } total && long.TryParse(reserve, CultureInfo.InvariantCulture, out var bytes))
        {
            reservedBytes = DiskReserve.Of(bytes, total);
        }

        return new(directory.Path, directory.Error is not null, directory.TotalBytes, directory.UsableBytes)
        {
            ReservedBytes = reservedBytes,
            IsCordoned = directory.IsCordoned,
            Replicas = directory.Replicas,
        };
    }

    /// <returns>Null if the broker has not responded.</returns>
    private async Task<BrokerFacts?> ReadOnceAsync(
        int id, IReadOnlyCollection<TopicPartition>? partitions, CancellationToken cancellation)
    {
        var settings = ReadsSettings
            ? await ReadSettingsAsync(id, cancellation).ConfigureAwait(false)
            : RefusedSettings;
        if (settings is null)
        {
            return null;
        }

        // The report needs the same permission, and each denial is logged.
        var isRefused = ReferenceEquals(settings, RefusedSettings);
        var sentAt = ClockRange.Elapsed;
        var report = isRefused
            ? null
            : await NodeReport.ReadAsync<NodeReport>(admin, id, ReportKind.Node, cancellation).ConfigureAwait(false);
        var receivedAt = ClockRange.Elapsed;
        var directories = await admin.DescribeLogDirectoriesAsync([id], partitions, cancellation).ConfigureAwait(false);
        var error = directories.Errors.GetValueOrDefault(id);
        var reserve = settings.GetValueOrDefault(DiskReserve.Setting)?.Value;
        if (IsUnreachable(error))
        {
            return null;
        }

        return new BrokerFacts(id)
        {
            Report = report,
            Clock = report?.Clock is { } clock ? ClockRange.Of(clock, sentAt, receivedAt) : null,
            Directories =
            [
                .. directories.Values.GetValueOrDefault(id, [])
                    .Select(directory => CreateDirectoryFacts(directory, reserve)),
            ],
            DirectoriesError = error,
            AreDisksHidden = isRefused || error?.Code == ErrorCode.ClusterAuthorizationFailed,
        };
    }

    /// <returns>
    /// <see cref="RefusedSettings"/> if the broker refuses to tell them; null if it has not responded.
    /// </returns>
    private async Task<IReadOnlyDictionary<string, ConfigEntry>?> ReadSettingsAsync(
        int broker, CancellationToken cancellation)
    {
        var resource = ConfigResource.Broker(broker);
        var results = await admin.DescribeConfigsAsync([resource], [DiskReserve.Setting], cancellation: cancellation)
            .ConfigureAwait(false);
        if (IsUnreachable(results.Errors.GetValueOrDefault(resource)))
        {
            return null;
        }

        return results.Values.GetValueOrDefault(resource, RefusedSettings);
    }

    private static bool IsUnreachable(ClientException? error) =>
        error is { IsRetriable: true } or { Code: ErrorCode.BrokerNotAvailable };
}
