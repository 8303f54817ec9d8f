using System.Globalization;
using Milena.Faults.Checking;
using Milena.Model;

namespace Milena.Faults.Keys;

/// <summary>Checks that the operations on one key are linearizable, in a topic from which nothing is deleted.</summary>
/// <remarks>
/// No search is needed. The log gives the order of the appends, and tells which of unknown outcome took effect. Reads
/// and conflicts belong after the append whose version they returned. The history is linearizable if each result is
/// right at its place, and that order agrees with real time.
/// </remarks>
public sealed class KeyChecker
{
    private const int ShownRecords = 10;

    private readonly string _key;
    private readonly IReadOnlyList<KeyedRecord> _log;
    private readonly List<long> _offsets;
    private readonly List<Violation> _violations = [];
    private readonly List<Step> _steps = [];

    /// <summary>The versions that the key has had. Only the last offset of an append is a version.</summary>
    private readonly HashSet<long> _versions = [KeyVersion.None];

    private KeyChecker(string key, IReadOnlyList<KeyedRecord> log)
    {
        _key = key;
        _log = log;
        _offsets = [.. log.Select(record => record.Offset)];
    }

    /// <summary>An operation at its place: the key has this version after it.</summary>
    private sealed record Step(KeyOperation Operation, long Version, bool Writes)
    {
        public TimeSpan Ended =>
            Operation is KeyAppend { Outcome: AppendOutcome.Unknown } ? TimeSpan.MaxValue : Operation.Ended;
    }

    /// <param name="log">The key's records as a consumer reads them, after all operations.</param>
    /// <param name="finalRead">The key's records as a read by key returns them then.</param>
    public static IReadOnlyList<Violation> Check(
        string key,
        IReadOnlyCollection<KeyOperation> operations,
        IReadOnlyList<KeyedRecord> log,
        IReadOnlyList<KeyedRecord> finalRead)
    {
        var checker = new KeyChecker(key, log);
        checker.CheckAppends([.. operations.OfType<KeyAppend>()]);
        foreach (var operation in operations.Where(
            operation => operation is KeyRead or KeyAppend { Outcome: AppendOutcome.Conflict }))
        {
            checker.CheckObservation(operation);
        }

        checker.CheckRealTime();
        checker.CompareRecords("the final read", TimeSpan.MaxValue, log, finalRead);
        return checker._violations;
    }

    private void CheckAppends(List<KeyAppend> appends)
    {
        var places = Enumerable.Range(0, _log.Count).ToLookup(place => _log[place].Append);
        foreach (var number in places.Select(found => found.Key).Except(appends.Select(append => append.Number)))
        {
            Report(
                ViolationKind.WrongRead,
                TimeSpan.MaxValue,
                $"the log has {_log[places[number].First()]}, which no client wrote to this key");
        }

        foreach (var append in appends)
        {
            CheckAppend(append, [.. places[append.Number]]);
        }

        // Detect two successes on the same expected version. The log reveals this only if it contains both appends.
        var acknowledged = appends.Where(
            append => append is { Outcome: AppendOutcome.Acknowledged, Expected: not KeyVersion.Any });
        foreach (var rivals in acknowledged.GroupBy(append => append.Expected).Where(rivals => rivals.Count() > 1))
        {
            Report(
                ViolationKind.WrongVersion,
                rivals.Max(append => append.Ended),
                $"one version let several succeed: {string.Join(", ", rivals)}");
        }
    }

    /// <param name="places">The indexes of the append's records in the log.</param>
    private void CheckAppend(KeyAppend append, List<int> places)
    {
        var records = places.ConvertAll(place => _log[place]);
        if (append.Outcome == AppendOutcome.Acknowledged && !records.Exists(record => record.Offset == append.Version))
        {
            Report(
                ViolationKind.Lost,
                append.Ended,
                $"{append} is not in the log at its version; the log has {FormatRecords(records)}");
        }

        if (records.Count == 0)
        {
            return;
        }

        var version = records[^1].Offset;
        var expectedRecords = Enumerable.Range(0, append.Count)
            .Select(index => new KeyedRecord(version - append.Count + 1 + index, append.Number, index));
        if (!records.SequenceEqual(expectedRecords))
        {
            var hasCopies = records.DistinctBy(record => record.Index).Count() < records.Count;
            Report(
                hasCopies ? ViolationKind.Duplicated : ViolationKind.Torn,
                append.Ended,
                $"of {append}, the log has {FormatRecords(records)}");
        }
        else if (append.Outcome == AppendOutcome.Acknowledged && append.Version != version)
        {
            Report(ViolationKind.WrongVersion, append.Ended, $"{append} ends at offset {version}");
        }

        var previous = places[0] == 0 ? KeyVersion.None : _offsets[places[0] - 1];
        var wasRefused = append.Outcome is AppendOutcome.Conflict or AppendOutcome.Rejected;
        var followsWrongVersion = append.Expected != KeyVersion.Any && append.Expected != previous;
        if (wasRefused || followsWrongVersion)
        {
            Report(ViolationKind.WrongVersion, append.Ended, $"{append} is in the log after version {previous}");
        }

        _versions.Add(version);
        _steps.Add(new Step(append, version, Writes: true));
    }

    private void CheckObservation(KeyOperation operation)
    {
        if (!_versions.Contains(operation.Version))
        {
            Report(
                ViolationKind.WrongRead,
                operation.Ended,
                $"{operation} returned a version at which no append in the log ends");
            return;
        }

        _steps.Add(new Step(operation, operation.Version, Writes: false));
        if (operation is KeyAppend conflict
            && (conflict.Expected == KeyVersion.Any || conflict.Expected == conflict.Version))
        {
            Report(ViolationKind.WrongVersion, conflict.Ended, $"{conflict} should have succeeded");
        }

        if (operation is KeyRead read)
        {
            var first = PlaceOf(read.From);
            var end = PlaceOf(Math.Min(read.To, read.Version) + 1);
            CompareRecords($"{read}", read.Ended, [.. _log.Skip(first).Take(end - first)], read.Records);
        }
    }

    /// <summary>Compares each step with the newest of those that had ended before it began.</summary>
    private void CheckRealTime()
    {
        var ended = new Queue<Step>(_steps.OrderBy(step => step.Ended));
        Step? newest = null;
        foreach (var step in _steps.OrderBy(step => step.Operation.Began))
        {
            while (ended.TryPeek(out var earlier) && earlier.Ended < step.Operation.Began)
            {
                ended.Dequeue();
                if (newest is null || earlier.Version > newest.Version)
                {
                    newest = earlier;
                }
            }

            if (newest is null)
            {
                continue;
            }

            var writesVersionAlreadySeen = step.Writes && step.Version == newest.Version;
            if (step.Version < newest.Version || writesVersionAlreadySeen)
            {
                var gap = (step.Operation.Began - newest.Ended).TotalMilliseconds.ToString(
                    "F1", CultureInfo.InvariantCulture);
                Report(
                    ViolationKind.NotLinearizable,
                    step.Operation.Ended,
                    $"{step.Operation} is at version {step.Version}, but began {gap} ms after the end of {newest.Operation}");
            }
        }
    }

    private void CompareRecords(
        string what, TimeSpan at, IReadOnlyList<KeyedRecord> expected, IReadOnlyList<KeyedRecord> actual)
    {
        var commonPrefixLength = expected.Zip(actual).TakeWhile(pair => pair.First == pair.Second).Count();
        if (commonPrefixLength < Math.Max(expected.Count, actual.Count))
        {
            Report(
                ViolationKind.WrongRead,
                at,
                $"{what} has {FormatRecords(actual.Skip(commonPrefixLength))} where the log has {FormatRecords(expected.Skip(commonPrefixLength))}");
        }
    }

    /// <summary>The place of the first record with this offset or a higher one.</summary>
    private int PlaceOf(long offset)
    {
        var place = _offsets.BinarySearch(offset);
        return place < 0 ? ~place : place;
    }

    private static string FormatRecords(IEnumerable<KeyedRecord> records) =>
        $"[{string.Join(", ", records.Take(ShownRecords))}]";

    private void Report(ViolationKind kind, TimeSpan at, string what) =>
        _violations.Add(new Violation(kind, -1, at, $"key {_key}: {what}"));
}
