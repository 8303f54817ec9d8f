using System.Collections.Concurrent;
using System.Globalization;

namespace Milena.Tier;

/// <summary>
/// When the records of a partition's objects arrived. The store has the time in the name of a mark beside the object:
/// <c>{object's name}.{milliseconds since 1970}.arrival</c>. Thread-safe.
/// </summary>
/// <remarks>Objects of release 0.5.0 and earlier have no mark. Their records had arrived when they were written.</remarks>
internal sealed class TierArrivals
{
    private const string Suffix = "arrival";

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
                KeepLatest(tierObject, arrivalMs);
            }
        }

        foreach (var storedObject in stored)
        {
            if (TierObject.TryParse(folder, storedObject.Name) is { } tierObject
                && storedObject.Name == tierObject.RecordsName(folder))
            {
                _arrivalsMs.TryAdd(tierObject, storedObject.Written.ToUnixTimeMilliseconds());
            }
        }
    }

    public long GetArrivalMs(TierObject tierObject) => _arrivalsMs.GetValueOrDefault(tierObject, tierObject.Timestamp);

    /// <returns>The name of the mark that the store needs.</returns>
    public string Add(TierObject tierObject, long arrivalMs)
    {
        KeepLatest(tierObject, arrivalMs);
        return string.Create(CultureInfo.InvariantCulture, $"{_folder}{tierObject.Name}.{arrivalMs}.{Suffix}");
    }

    public void Remove(TierObject tierObject) => _arrivalsMs.TryRemove(tierObject, out _);

    private void KeepLatest(TierObject tierObject, long arrivalMs) =>
        _arrivalsMs.AddOrUpdate(tierObject, arrivalMs, (_, otherMs) => Math.Max(otherMs, arrivalMs));
}
