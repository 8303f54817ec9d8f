using System.Diagnostics;
using Milena.Client;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Operations.Backup;

/// <summary>Finds a moment that has each transaction whole or not at all.</summary>
/// <remarks>
/// The proof is that the coordinators describe the same transactions before and after the offsets are read, and that
/// none is writing its markers. A busy cluster has no such moment by chance, so Milena's brokers pause their commits.
/// </remarks>
internal sealed class TransactionBarrier(AdminClient admin, bool pausesCommits)
{
    private const int MaxPauses = 4;
    private const string OpenState = "Ongoing";

    private static readonly TimeSpan MaxPauseDuration = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan MaxTotalPauseDuration = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan TimeBetweenPauses = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(10);

    /// <summary>Adds up the pauses of all moments of the run.</summary>
    private readonly Stopwatch _pauses = new();

    /// <summary>Once all pauses were in vain, the run does not disturb the producers again.</summary>
    private bool _hasGivenUp;

    private sealed record TransactionStatus(long ProducerId, int Epoch, string State, DateTimeOffset? Started)
    {
        public bool IsEnding => State.StartsWith("Prepare", StringComparison.Ordinal);
    }

    private bool MayPause => pausesCommits && _pauses.Elapsed + MaxPauseDuration <= MaxTotalPauseDuration;

    /// <param name="read">Reads the offsets. It may be called many times.</param>
    public async Task<BackupMoment> FindMomentAsync(Func<Task<BackupMoment>> read, CancellationToken cancellation)
    {
        var moment = await TryReadMomentAsync(read, cancellation).ConfigureAwait(false);
        for (var pause = 0; moment is null && !_hasGivenUp && pause < MaxPauses; pause++)
        {
            await Task.Delay(pause == 0 ? TimeSpan.Zero : TimeBetweenPauses, cancellation).ConfigureAwait(false);
            moment = MayPause
                ? await TryReadDuringPauseAsync(read, cancellation).ConfigureAwait(false)
                : await TryReadRepeatedlyAsync(read, cancellation).ConfigureAwait(false);
        }

        if (moment is not null)
        {
            return moment;
        }

        _hasGivenUp = true;
        return await read().ConfigureAwait(false) with { MaySplitTransactions = true };
    }

    /// <remarks>After an exception, the brokers end the pause by themselves.</remarks>
    private async Task<BackupMoment?> TryReadDuringPauseAsync(
        Func<Task<BackupMoment>> read, CancellationToken cancellation)
    {
        _pauses.Start();
        await PauseCommitsAsync(MaxPauseDuration, cancellation).ConfigureAwait(false);
        var moment = await TryReadRepeatedlyAsync(read, cancellation).ConfigureAwait(false);
        await PauseCommitsAsync(TimeSpan.Zero, cancellation).ConfigureAwait(false);
        _pauses.Stop();
        return moment;
    }

    private async Task<BackupMoment?> TryReadRepeatedlyAsync(
        Func<Task<BackupMoment>> read, CancellationToken cancellation)
    {
        var startedAt = Stopwatch.GetTimestamp();
        var moment = await TryReadMomentAsync(read, cancellation).ConfigureAwait(false);
        while (moment is null && !_hasGivenUp && Stopwatch.GetElapsedTime(startedAt) < MaxPauseDuration)
        {
            await Task.Delay(RetryInterval, cancellation).ConfigureAwait(false);
            moment = await TryReadMomentAsync(read, cancellation).ConfigureAwait(false);
        }

        return moment;
    }

    /// <returns>Null if a transaction began or ended meanwhile.</returns>
    private async Task<BackupMoment?> TryReadMomentAsync(Func<Task<BackupMoment>> read, CancellationToken cancellation)
    {
        var before = await DescribeTransactionsAsync(cancellation).ConfigureAwait(false);
        if (before is null || before.Any(transaction => transaction.IsEnding))
        {
            return null;
        }

        var moment = await read().ConfigureAwait(false);
        var after = await DescribeTransactionsAsync(cancellation).ConfigureAwait(false);
        if (after is null || !after.SetEquals(before))
        {
            return null;
        }

        var open = before.Where(transaction => transaction.State == OpenState);
        return moment with { OpenProducers = open.Select(transaction => transaction.ProducerId).ToHashSet() };
    }

    /// <returns>Those that this user may see; null if a coordinator is unavailable.</returns>
    private async Task<HashSet<TransactionStatus>?> DescribeTransactionsAsync(CancellationToken cancellation)
    {
        try
        {
            var listed = await admin.ListTransactionsAsync(cancellation: cancellation).ConfigureAwait(false);
            var ids = listed.Select(transaction => transaction.TransactionalId);
            var described = await admin.DescribeTransactionsAsync(ids, cancellation).ConfigureAwait(false);
            described.ThrowUnless(ErrorCode.TransactionalIdNotFound);
            return described.Values.Values
                .Select(
                    found => new TransactionStatus(found.ProducerId, found.ProducerEpoch, found.State, found.Started))
                .ToHashSet();
        }
        catch (ClientException e) when (e.Code == ErrorCode.UnsupportedVersion)
        {
            // Kafka before 3.0 shows no transactions. The copy warns if it meets an open one.
            return [];
        }
        catch (ClientException)
        {
            // A cluster in trouble needs its backup most. The run goes on, and warns that it may split transactions.
            _hasGivenUp = true;
            return null;
        }
    }

    /// <remarks>Kafka cannot pause, and the user may lack the permission. The moment is checked in any case.</remarks>
    private async Task PauseCommitsAsync(TimeSpan duration, CancellationToken cancellation)
    {
        var pause = new PauseCommitsRequest { DurationMs = (int)duration.TotalMilliseconds };
        try
        {
            await admin.Calls.GatherAsync<int>("pause the commits of broker", SendAsync, cancellation)
                .ConfigureAwait(false);
        }
        catch (ClientException)
        {
            // Without one broker, further pauses would delay the commits of the others in vain.
            _hasGivenUp = true;
        }

        async Task SendAsync(AdminRequest<int, List<int>> request)
        {
            if (request.VersionOf(ApiKey.PauseCommits) >= 0)
            {
                await request.RequestAsync(pause).ConfigureAwait(false);
            }

            request.SetResult(request.Broker, ErrorCode.None, message: null, []);
        }
    }
}
