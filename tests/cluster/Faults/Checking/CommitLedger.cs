namespace Milena.Faults.Checking;

/// <summary>
/// Compares the offsets that a group's members committed with those that the coordinator reports. Thread-safe.
/// </summary>
/// <remarks>
/// Each partition's offset is a register: a read must return a value that was stored at some point during the read.
/// A failed commit may have been stored, or may be stored later when a paused coordinator resumes, so any attempted
/// offset may appear. An acknowledged offset must remain until another one replaces it.
/// </remarks>
public sealed class CommitLedger(string group)
{
    /// <summary>The value that represents a missing or deleted committed offset.</summary>
    public const long Nothing = -1;

    private readonly Lock _lock = new();
    private readonly Dictionary<int, Register> _registers = [];
    private readonly List<Violation> _violations = [];
    private readonly List<TimeSpan> _acknowledgedAt = [];

    /// <summary>To be read when all members have stopped.</summary>
    public IReadOnlyList<Violation> Violations => _violations;

    /// <summary>When commits were acknowledged, up to now, each of one partition.</summary>
    public IReadOnlyList<TimeSpan> AcknowledgedAt()
    {
        lock (_lock)
        {
            return [.. _acknowledgedAt];
        }
    }

    /// <summary>
    /// A commit is about to be sent. As long as it is not acknowledged, nobody knows whether it is stored.
    /// </summary>
    public void Try(int partition, long offset)
    {
        lock (_lock)
        {
            var unsettled = GetOrCreateRegister(partition).Unsettled;
            unsettled[offset] = unsettled.GetValueOrDefault(offset) + 1;
        }
    }

    /// <summary>Records that an attempted commit was acknowledged.</summary>
    /// <param name="sent">When it was about to be sent, since the campaign began.</param>
    /// <param name="at">When it was acknowledged.</param>
    public void Acknowledge(int partition, long offset, TimeSpan sent, TimeSpan at)
    {
        lock (_lock)
        {
            var register = GetOrCreateRegister(partition);
            register.Settle(offset);
            register.Known.Add(new(offset, sent, at));
            _acknowledgedAt.Add(at);
        }
    }

    /// <summary>Checks and records an offset that the coordinator reported as committed.</summary>
    /// <param name="offset">Null: nothing is committed.</param>
    /// <param name="asked">The earliest time at which the coordinator can have read the offset.</param>
    /// <param name="at">The latest such time.</param>
    public void See(int partition, long? offset, TimeSpan asked, TimeSpan at)
    {
        lock (_lock)
        {
            var register = GetOrCreateRegister(partition);
            var seen = offset ?? Nothing;
            if (!register.MayShow(seen, asked))
            {
                _violations.Add(
                    new(ViolationKind.CommitLost, partition, at, $"{group} committed {FormatOffset(register.Last)}, and gets {FormatOffset(seen)}"));
            }

            register.Known.Add(new(seen, asked, at));
        }
    }

    private Register GetOrCreateRegister(int partition)
    {
        if (!_registers.TryGetValue(partition, out var register))
        {
            register = new();
            _registers.Add(partition, register);
        }

        return register;
    }

    private static string FormatOffset(long offset) => offset == Nothing ? "nothing" : $"offset {offset}";

    /// <param name="Sent">The earliest time at which the offset can have been stored.</param>
    /// <param name="At">The latest time at which the offset can have been stored.</param>
    private readonly record struct Stored(long Offset, TimeSpan Sent, TimeSpan At);

    private sealed class Register
    {
        /// <summary>How often each offset was tried without a response that it is stored.</summary>
        public Dictionary<long, int> Unsettled { get; } = [];

        public List<Stored> Known { get; } = [];

        public long Last => Known.Count == 0 ? Nothing : Known.MaxBy(stored => stored.Sent).Offset;

        public void Settle(long offset)
        {
            Unsettled[offset]--;
            if (Unsettled[offset] == 0)
            {
                Unsettled.Remove(offset);
            }
        }

        /// <summary>Returns whether the register can have held the offset at or after the given time.</summary>
        public bool MayShow(long offset, TimeSpan from)
        {
            if (Unsettled.ContainsKey(offset))
            {
                return true;
            }

            // Any offset stored before this time had been overwritten when the read began.
            var replaced = Known.Where(stored => stored.At < from)
                .Select(stored => stored.Sent)
                .DefaultIfEmpty(TimeSpan.MinValue)
                .Max();
            var mayStillBeStored = Known.Any(stored => stored.Offset == offset && stored.At >= replaced);
            var mayStillBeUnset = offset == Nothing && replaced == TimeSpan.MinValue;
            return mayStillBeStored || mayStillBeUnset;
        }
    }
}
