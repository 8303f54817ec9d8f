using System.Collections.Concurrent;
using System.Globalization;

namespace Milena.Tier;

/// <summary>
/// When the records of a partition's objects arrived, if that was after their timestamps. The store has the time in the
/// name of a mark beside the object: <c>{object's name}.{milliseconds since 1970}.arrival</c>. Thread-safe.
/// </summary>
internal sealed class TierArrivals
{
    private const string Suffix = "arrival";

    /// <summary>Every record takes a moment from its producer to the log. That needs no mark.</summary>
    private const long MaxUnmarkedDelayMs = 1_000;

    private readonly string _folder;
    private readonly ConcurrentDictionary<TierObject, long> _arrivalsMs = new();

    public TierArrivals(string folder, IReadOnlyList<StoredObject> stored)
    {
        _folder = folder;
        foreach (var storedObject in stored)
        {
            if (storedObject.Name[folder.Length..].Split('.') is [_, var timeText, Suffix]
                && long.TryParse(timeText, NumberStyles.None, CultureInfo.InvariantCulture, out var arrivalMs)
                && TierObject.TryParse(folder, storedObject.Name) is { } tierObject)
            {
                Add(tierObject, arrivalMs);
            }
        }
    }

    public long GetArrivalMs(TierObject tierObject) => _arrivalsMs.GetValueOrDefault(tierObject, tierObject.Timestamp);

    /// <returns>The name of the mark that the store needs; null if it needs none.</returns>
    public string? AddIfLate(TierObject tierObject, long arrivalMs)
    {
        if (arrivalMs - tierObject.Timestamp <= MaxUnmarkedDelayMs)
        {
            return null;
        }

        Add(tierObject, arrivalMs);
        return string.Create(CultureInfo.InvariantCulture, $"{_folder}{tierObject.Name}.{arrivalMs}.{Suffix}");
    }

    public void Remove(TierObject tierObject) => _arrivalsMs.TryRemove(tierObject, out _);

    private void Add(TierObject tierObject, long arrivalMs) =>
        _arrivalsMs.AddOrUpdate(tierObject, arrivalMs, (_, otherMs) => Math.Max(otherMs, arrivalMs));
}
