namespace Milena.Faults.Keys;

/// <summary>A record of one key, as a read or a consumer returned it.</summary>
/// <param name="Append">The number of the append that wrote it.</param>
/// <param name="Index">Its place in that append, from 0.</param>
public readonly record struct KeyedRecord(long Offset, long Append, int Index)
{
    public const int MaxPerAppend = 10;

    public static long ValueOf(long append, int index) => (append * MaxPerAppend) + index;

    public static KeyedRecord Of(long offset, long value) =>
        new(offset, value / MaxPerAppend, (int)(value % MaxPerAppend));

    public override string ToString() => $"{Append}.{Index} at {Offset}";
}

/// <summary>What the client learned of an append.</summary>
public enum AppendOutcome
{
    Acknowledged,
    Conflict,

    /// <summary>An error that promises that nothing was appended.</summary>
    Rejected,

    /// <summary>It may take effect at any time after it began, or never.</summary>
    Unknown,
}

/// <summary>One call of a client. Its times count from the start of the campaign.</summary>
/// <param name="Version">The version that it returned, also in a conflict; -1 if there is none.</param>
public abstract record KeyOperation(TimeSpan Began, TimeSpan Ended, long Version);

/// <summary>A conditional append with all its retries. A plain produce is an append that expects any version.</summary>
/// <param name="Number">The unique number of the append.</param>
/// <param name="Count">The number of records in the append.</param>
public sealed record KeyAppend(
    TimeSpan Began, TimeSpan Ended, long Number, int Count, long Expected, AppendOutcome Outcome, long Version = -1)
    : KeyOperation(Began, Ended, Version)
{
    public override string ToString() =>
        $"append {Number} ({Count} records, expected version {Expected}, {Outcome}, version {Version})";
}

/// <summary>A read that claims to have all records of the key from one offset to another, both inclusive.</summary>
public sealed record KeyRead(
    TimeSpan Began, TimeSpan Ended, long Version, long From, long To, IReadOnlyList<KeyedRecord> Records)
    : KeyOperation(Began, Ended, Version)
{
    public override string ToString() => $"a read of the offsets {From} to {To} (version {Version})";
}
