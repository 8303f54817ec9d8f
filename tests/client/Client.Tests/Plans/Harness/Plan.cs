using Milena.Support;

namespace Milena.Client.Tests.Plans;

/// <summary>What a generated plan contains beside handlers of 1 ms to 2 s.</summary>
[Flags]
internal enum Hazards
{
    None = 0,

    /// <summary>Handlers that outlast a record's lock, a session, and a transaction.</summary>
    SlowHandlers = 1,
    StuckHandler = 2,
    Failures = 4,
    LargeRecords = 8,
    AbortedTransactions = 16,

    /// <summary>Members join, and stop gracefully.</summary>
    Leaves = 32,
    Kills = 64,

    /// <summary>Not part of <see cref="All"/>, because only a consumer that gives records up can finish.</summary>
    PoisonJobs = 128,
    All = SlowHandlers | StuckHandler | Failures | LargeRecords | AbortedTransactions | Leaves | Kills,
}

internal enum MemberAction
{
    Join,
    Leave,
    Kill,
}

internal sealed record MemberChange(TimeSpan At, MemberAction Action, int Member);

/// <summary>The records that an application gets, and when its members come and go.</summary>
internal sealed record Plan(IReadOnlyList<Job> Jobs, IReadOnlyList<MemberChange> Changes)
{
    /// <summary>The default limit of a request, less the room for a key and the batch's header.</summary>
    public const int MaxValueBytes = (1 << 20) - 128;

    private const int Bursts = 8;
    private const int JobsPerBurst = 20;
    private const int SecondsBetweenBursts = 15;
    private const int Keys = 24;

    public static TheoryData<int> Seeds =>
        int.TryParse(Environment.GetEnvironmentVariable("SEED"), out var seed)
            ? [seed]
            : [.. TestProfile.Seeds(usual: 1, nightly: 10)];

    public int Partitions { get; init; } = 3;

    /// <summary>A backlog of equal jobs for one member.</summary>
    public static Plan Uniform(int count, TimeSpan duration, int keys = Keys) => new(
        [.. Enumerable.Range(0, count).Select(id => new Job(id, $"key-{id % keys}", duration))],
        [new MemberChange(TimeSpan.Zero, MemberAction.Join, 0)]);

    public static Plan Generate(int seed, Hazards hazards)
    {
        var random = new Random(seed);
        var jobs = GenerateJobs(random, hazards);
        AddHazards(jobs, random, hazards);
        return new Plan(jobs, GenerateChanges(random, hazards));
    }

    private static List<Job> GenerateJobs(Random random, Hazards hazards)
    {
        var modes = new WriteMode[Bursts];
        if (hazards.HasFlag(Hazards.AbortedTransactions))
        {
            modes.AsSpan(0, 2).Fill(WriteMode.Aborted);
            modes.AsSpan(2, 2).Fill(WriteMode.Committed);
            random.Shuffle(modes);
        }

        List<Job> jobs = [];
        for (var id = 0; id < Bursts * JobsPerBurst; id++)
        {
            var burst = id / JobsPerBurst;
            var durationMs = (int)Math.Pow(2000, random.NextDouble());
            jobs.Add(new Job(id, $"key-{random.Next(Keys)}", TimeSpan.FromMilliseconds(durationMs))
            {
                WrittenAt = TimeSpan.FromSeconds(burst * SecondsBetweenBursts),
                WriteMode = modes[burst],
            });
        }

        return jobs;
    }

    private static void AddHazards(List<Job> jobs, Random random, Hazards hazards)
    {
        var candidates = new Queue<Job>(jobs.Where(job => !job.IsAborted).OrderBy(_ => random.Next()));
        var largestBytes = hazards.HasFlag(Hazards.LargeRecords) ? MaxValueBytes : 100;
        ChangeJob(Hazards.SlowHandlers, job => job with { Duration = TimeSpan.FromSeconds(35) });
        ChangeJob(Hazards.SlowHandlers, job => job with { Duration = TimeSpan.FromSeconds(70) });
        ChangeJob(Hazards.StuckHandler, job => job with { GetsStuck = true });
        ChangeJob(Hazards.Failures, job => job with { Failures = 2 });
        ChangeJob(Hazards.Failures, job => job with { Failures = 1, ValueBytes = largestBytes });
        ChangeJob(Hazards.PoisonJobs, job => job with { IsPoison = true });
        ChangeJob(Hazards.PoisonJobs, job => job with { IsPoison = true, ValueBytes = largestBytes });
        ChangeJob(Hazards.LargeRecords, job => job with { ValueBytes = MaxValueBytes });
        ChangeJob(Hazards.LargeRecords, job => job with { ValueBytes = random.Next(100, MaxValueBytes) });

        void ChangeJob(Hazards hazard, Func<Job, Job> change)
        {
            // Drawn in any case, so that leaving one hazard out does not move the others.
            var changed = change(candidates.Dequeue());
            if (hazards.HasFlag(hazard))
            {
                jobs[changed.Id] = changed;
            }
        }
    }

    private static List<MemberChange> GenerateChanges(Random random, Hazards hazards)
    {
        List<MemberChange> changes =
            [new(TimeSpan.Zero, MemberAction.Join, 0), new(TimeSpan.Zero, MemberAction.Join, 1)];
        ReplaceMember(Hazards.Leaves, MemberAction.Leave, member: 0, successor: 2);
        ReplaceMember(Hazards.Kills, MemberAction.Kill, member: 1, successor: 3);
        return [.. changes.OrderBy(change => change.At)];

        void ReplaceMember(Hazards hazard, MemberAction action, int member, int successor)
        {
            MemberChange[] pair = [new(DrawTime(), action, member), new(DrawTime(), MemberAction.Join, successor)];
            if (hazards.HasFlag(hazard))
            {
                changes.AddRange(pair);
            }
        }

        // Shortly after a burst, when members have work.
        TimeSpan DrawTime() => TimeSpan.FromSeconds(random.Next(1, Bursts) * SecondsBetweenBursts, random.Next(2000));
    }
}
