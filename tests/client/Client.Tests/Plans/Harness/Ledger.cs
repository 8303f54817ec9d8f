using System.Collections.Concurrent;

namespace Milena.Client.Tests.Plans;

/// <summary>Every call of the handler in a run, and the checks on them.</summary>
internal sealed class Ledger(Plan plan, VirtualClock clock)
{
    private const int MaxListed = 20;

    private readonly Lock _lock = new();
    private readonly ConcurrentQueue<Attempt> _attempts = new();
    private readonly ConcurrentQueue<string> _notes = new();
    private readonly Dictionary<int, Attempt> _lastAttemptByJob = [];
    private readonly HashSet<int> _unfinished = [.. plan.Jobs.Where(job => !job.IsAborted).Select(job => job.Id)];
    private TimeSpan _lastEndedAt;
    private int _running;

    /// <summary>In the order in which they began.</summary>
    public IReadOnlyList<Attempt> Attempts => [.. _attempts];

    /// <summary>How many attempts began although the job had succeeded or was still running.</summary>
    public int Repeats => _attempts.Count(attempt => attempt.Repeated is not null);

    public int UnfinishedJobs
    {
        get
        {
            lock (_lock)
            {
                return _unfinished.Count;
            }
        }
    }

    /// <summary>For how long no handler has run.</summary>
    public TimeSpan IdleTime
    {
        get
        {
            lock (_lock)
            {
                return _running > 0 ? TimeSpan.Zero : clock.Elapsed - _lastEndedAt;
            }
        }
    }

    public Attempt BeginAttempt(Job job, Member member)
    {
        lock (_lock)
        {
            var previous = _lastAttemptByJob.GetValueOrDefault(job.Id);
            var attempt = new Attempt(job, (previous?.Number ?? 0) + 1, member, clock.Elapsed)
            {
                Repeated = previous?.Outcome is Outcome.Running or Outcome.Succeeded ? previous : null,
            };
            _lastAttemptByJob[job.Id] = attempt;
            _attempts.Enqueue(attempt);
            _running++;
            return attempt;
        }
    }

    public void EndAttempt(Attempt attempt, Outcome outcome)
    {
        lock (_lock)
        {
            _lastEndedAt = clock.Elapsed;
            _running--;
            attempt.Outcome = outcome;
            attempt.EndedAt = _lastEndedAt;
            if (attempt.FinishesJob)
            {
                _unfinished.Remove(attempt.Job.Id);
            }

            if (outcome != Outcome.Succeeded || attempt.EndedAt - attempt.StartedAt > TimeSpan.FromSeconds(30))
            {
                AddNote(attempt.ToString());
            }
        }
    }

    /// <summary>Adds a line to the history that a failed check prints.</summary>
    public void AddNote(string text) => _notes.Enqueue($"{clock.Elapsed.TotalSeconds,9:F3} {text}");

    /// <param name="excuse">Whether the given earlier attempt may be repeated.</param>
    public void AssertNoRepeats(Func<Attempt, bool>? excuse = null) => AssertNone(
        "jobs were repeated",
        _attempts.Where(attempt => attempt.Repeated is not null && excuse?.Invoke(attempt.Repeated) != true)
            .Select(attempt => $"{attempt}; after {attempt.Repeated}"));

    /// <summary>Checks that no job began before the previous job of its key had finished once.</summary>
    public void AssertKeyOrder()
    {
        var attemptsByJob = _attempts.ToLookup(attempt => attempt.Job.Id);
        List<string> violations = [];
        foreach (var jobs in plan.Jobs.Where(job => !job.IsAborted).GroupBy(job => job.Key))
        {
            foreach (var (previous, next) in jobs.Zip(jobs.Skip(1)))
            {
                var finish = attemptsByJob[previous.Id].Where(attempt => attempt.FinishesJob)
                    .MinBy(attempt => attempt.EndedAt)!;
                var start = attemptsByJob[next.Id].First();
                if (start.StartedAt < finish.EndedAt)
                {
                    violations.Add($"{start}; before {finish}");
                }
            }
        }

        AssertNone("jobs overtook an earlier one of their key", violations);
    }

    public void AssertAbortedJobsUnseen() => AssertNone(
        "aborted jobs were handled",
        _attempts.Where(attempt => attempt.Job.IsAborted).Select(attempt => attempt.ToString()));

    public override string ToString()
    {
        lock (_lock)
        {
            return $"{_attempts.Count} attempts and {Repeats} repeats in {clock.Elapsed}; "
                + $"{_unfinished.Count} unfinished jobs [{string.Join(", ", _unfinished.Take(MaxListed))}]\n"
                + string.Join('\n', _notes.Take(10 * MaxListed));
        }
    }

    private void AssertNone(string problem, IEnumerable<string> violations)
    {
        var found = violations.ToList();
        Assert.True(found.Count == 0, $"{found.Count} {problem}:\n{string.Join('\n', found.Take(MaxListed))}\n{this}");
    }
}
