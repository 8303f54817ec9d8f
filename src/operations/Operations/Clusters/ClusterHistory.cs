using Milena.Client;
using Milena.Operations.Diagnostics;
using Milena.Platform;

namespace Milena.Operations.Clusters;

/// <summary>Takes periodic cluster snapshots (surveys) to compute rates and the last hour's throughput.</summary>
/// <remarks>
/// Memory is bounded: three surveys and a limited number of totals. The slower a survey is, the less often it runs:
/// surveys take about 1/500 of the elapsed time when idle, and 1/20 while console pages request them.
/// </remarks>
public sealed class ClusterHistory : IAsyncDisposable
{
    public static readonly TimeSpan Length = TimeSpan.FromHours(1);

    private const int MaxTotals = 2000;

    /// <summary>Rates over a shorter interval depend too much on the moment of the survey.</summary>
    private static readonly TimeSpan MinRateInterval = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The smallest wall clock adjustment to act on. Smaller differences between the clocks are noise.
    /// </summary>
    private static readonly TimeSpan MinClockStep = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan MinSurveyDuration = TimeSpan.FromMilliseconds(50);

    private readonly Func<ClusterSnapshot?, CancellationToken, Task<ClusterSnapshot>> _takeSurvey;
    private readonly TimeProvider _time;
    private readonly MonotonicClock _clock;
    private readonly CancellationTokenSource _stopping = new();
    private readonly SemaphoreSlim _surveyLock = new(1, 1);
    private readonly Queue<Total> _totals = new();
    private readonly Task _surveyLoop = Task.CompletedTask;
    private (ClusterSnapshot Older, ClusterSnapshot Newer)? _baseline;
    private TimeSpan _surveyDuration = MinSurveyDuration;
    private long _surveyedAt;
    private TimeSpan _wallClockLead;
    private volatile ClusterSnapshot? _latest;
    private volatile bool _isChanged;

    public ClusterHistory(AdminClient admin, TimeProvider? time = null)
        : this(
            new ClusterScanner(admin, new HealthReader(admin), time ?? TimeProvider.System).TakeAsync,
            time ?? TimeProvider.System)
    {
        // After a failure, invalidate the cache, so that the next caller runs a new survey and sees the error.
        _surveyLoop = SupervisedLoop.Restarts((_, _) => _isChanged = true)
            .WithBackoff(IdleInterval, IdleInterval, _time)
            .RunAsync(SurveyPeriodicallyAsync, _stopping.Token);
    }

    /// <summary>A history that surveys only when it is asked to.</summary>
    internal ClusterHistory(Func<ClusterSnapshot?, CancellationToken, Task<ClusterSnapshot>> look, TimeProvider time)
    {
        _takeSurvey = look;
        _time = time;
        _clock = new MonotonicClock(time);
    }

    /// <summary>The last survey, however old; null while there is none.</summary>
    public ClusterSnapshot? Latest => _latest;

    /// <summary>The pause between surveys while no page or command asks for one.</summary>
    internal TimeSpan IdleInterval => Clamp(_surveyDuration * 500, TimeSpan.FromMinutes(1), TimeSpan.FromMinutes(5));

    /// <summary>How long a survey is reused for later requests.</summary>
    internal TimeSpan CacheDuration => Clamp(_surveyDuration * 20, TimeSpan.FromSeconds(2), TimeSpan.FromMinutes(1));

    /// <summary>
    /// Returns a survey that is at most a few seconds old, or older if the cluster is slow to survey.
    /// </summary>
    /// <exception cref="ClientException">The cluster refuses, or does not respond.</exception>
    public async Task<ClusterSnapshot> SurveyAsync(CancellationToken cancellation = default)
    {
        await _surveyLock.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            if (_latest is { } latest && !_isChanged && _time.GetElapsedTime(_surveyedAt) < CacheDuration)
            {
                return latest;
            }

            _isChanged = false;
            var began = _time.GetTimestamp();
            var survey = await _takeSurvey(_latest, cancellation).ConfigureAwait(false);
            // Ignore time spent waiting for a failed broker. It puts no load on the cluster, and counting it would
            // lengthen the caching and hide the broker's recovery for up to a minute.
            if (!survey.Health.Facts.Brokers.Any(broker => broker.IsSilent || broker.IsCutOff))
            {
                // Let the estimate at most double, so that one slow survey does not leave stale data on display.
                _surveyDuration = Clamp(_time.GetElapsedTime(began), MinSurveyDuration, _surveyDuration * 2);
            }

            _surveyedAt = _time.GetTimestamp();
            FollowWallClock();
            var recorded = RecordSurvey(survey);
            _latest = recorded;
            return recorded;
        }
        finally
        {
            _surveyLock.Release();
        }
    }

    /// <summary>Makes the next request run a new survey. Call it after changing the cluster.</summary>
    public void Changed() => _isChanged = true;

    /// <summary>
    /// The write throughput of the last hour in equal steps, oldest first. Covers less while the history is shorter,
    /// and is empty until there are two surveys.
    /// </summary>
    public IReadOnlyList<Throughput> LastHour(int steps = 60)
    {
        Total[] totals;
        lock (_totals)
        {
            totals = [.. _totals];
        }

        if (totals.Length == 0)
        {
            return [];
        }

        var until = totals[^1].Until;
        var from = totals[0].From > until - Length ? totals[0].From : until - Length;
        var step = (until - from) / steps;
        return
        [
            .. Enumerable.Range(0, steps)
                .Select(at => Throughput.Of(totals, from + (step * at), from + (step * (at + 1)))),
        ];
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _surveyLoop.ConfigureAwait(false);
        _stopping.Dispose();
    }

    private static TimeSpan Clamp(TimeSpan time, TimeSpan min, TimeSpan max)
    {
        if (time < min)
        {
            return min;
        }

        return time > max ? max : time;
    }

    /// <summary>
    /// Shifts all stored timestamps after a wall clock adjustment, so that rates use the real elapsed time.
    /// </summary>
    private void FollowWallClock()
    {
        var step = _clock.WallClockLead - _wallClockLead;
        if (step.Duration() < MinClockStep)
        {
            return;
        }

        _wallClockLead += step;
        ClusterSnapshot Move(ClusterSnapshot survey) => survey with { At = survey.At + step };
        if (_latest is { } latest && _baseline is { } baseline)
        {
            _latest = Move(latest);
            _baseline = (Move(baseline.Older), Move(baseline.Newer));
        }

        lock (_totals)
        {
            var moved = _totals.Select(total => total with { From = total.From + step, Until = total.Until + step })
                .ToList();
            _totals.Clear();
            moved.ForEach(_totals.Enqueue);
        }
    }

    private ClusterSnapshot RecordSurvey(ClusterSnapshot survey)
    {
        if (_latest is { } before && survey.At > before.At)
        {
            RecordThroughput(before, survey);
        }

        if (_baseline is not { } baseline)
        {
            _baseline = (survey, survey);
            return survey;
        }

        var isIntervalLongEnough = survey.At - baseline.Newer.At >= MinRateInterval;
        var withRates = survey.WithRatesSince(isIntervalLongEnough ? baseline.Newer : baseline.Older);
        if (!withRates.IsMeasured)
        {
            _baseline = (survey, survey);
        }
        else if (isIntervalLongEnough)
        {
            _baseline = (baseline.Newer, withRates);
        }

        return withRates;
    }

    private void RecordThroughput(ClusterSnapshot before, ClusterSnapshot survey)
    {
        var written = survey.WithRatesSince(before);
        lock (_totals)
        {
            // The history begins with the first full measurement. After that, a partial count is more accurate than a
            // gap, which shows as 0.
            if (written.IsMeasured || _totals.Count > 0)
            {
                var recordsPerSecond = written.Topics.Sum(topic => topic.RecordsPerSecond ?? 0);
                var bytesPerSecond = written.Topics.Sum(topic => topic.BytesPerSecond ?? 0);
                _totals.Enqueue(new Total(before.At, survey.At, recordsPerSecond, bytesPerSecond));
            }

            while (_totals.Count > MaxTotals || IsOldestExpired())
            {
                _totals.Dequeue();
            }
        }

        bool IsOldestExpired() => _totals.TryPeek(out var oldest) && oldest.Until < survey.At - Length;
    }

    private async Task SurveyPeriodicallyAsync()
    {
        var stopping = _stopping.Token;
        while (!stopping.IsCancellationRequested)
        {
            await SurveyAsync(stopping).ConfigureAwait(false);
            await Task.Delay(IdleInterval, _time, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
