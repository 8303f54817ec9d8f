using System.Globalization;

namespace Milena.Client.Tests.Plans;

internal enum WriteMode
{
    Plain,
    Committed,
    Aborted,
}

/// <summary>One record of a plan, and what its handler does with it.</summary>
/// <param name="Id">The job's index in its plan. Jobs are written in this order.</param>
internal sealed record Job(int Id, string Key, TimeSpan Duration)
{
    /// <summary>Longer than every default timeout, of which the poll interval of 5 minutes is the longest.</summary>
    public static TimeSpan StuckDuration { get; } = TimeSpan.FromMinutes(6);

    public TimeSpan WrittenAt { get; init; }

    public WriteMode WriteMode { get; init; }

    public int ValueBytes { get; init; } = 100;

    /// <summary>How many attempts fail before one succeeds.</summary>
    public int Failures { get; init; }

    /// <summary>Whether every attempt fails.</summary>
    public bool IsPoison { get; init; }

    /// <summary>Whether the first attempt takes <see cref="StuckDuration"/>.</summary>
    public bool GetsStuck { get; init; }

    public bool IsAborted => WriteMode == WriteMode.Aborted;

    public static int ParseId(string? value) => int.Parse(value.AsSpan().TrimEnd(), CultureInfo.InvariantCulture);

    public string CreateValue() => Id.ToString(CultureInfo.InvariantCulture).PadRight(ValueBytes);
}

/// <summary>The planned failure of a handler.</summary>
internal sealed class JobFailedException(Job job) : Exception($"Job {job.Id} fails as planned.");
