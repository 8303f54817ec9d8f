namespace Milena.Operations.Clusters;

/// <summary>The average write rate of all topics during one time interval.</summary>
public readonly record struct Throughput(DateTimeOffset From, double RecordsPerSecond, double BytesPerSecond)
{
    /// <summary>The average of the rates that overlap a step, weighted by the length of the overlap.</summary>
    internal static Throughput Of(IReadOnlyList<Total> totals, DateTimeOffset from, DateTimeOffset until)
    {
        var records = 0.0;
        var bytes = 0.0;
        var covered = 0.0;
        foreach (var total in totals)
        {
            var overlapStart = total.From > from ? total.From : from;
            var overlapEnd = total.Until < until ? total.Until : until;
            var seconds = (overlapEnd - overlapStart).TotalSeconds;
            if (seconds > 0)
            {
                records += total.RecordsPerSecond * seconds;
                bytes += total.BytesPerSecond * seconds;
                covered += seconds;
            }
        }

        return covered > 0 ? new Throughput(from, records / covered, bytes / covered) : new Throughput(from, 0, 0);
    }
}

/// <summary>The rates between two surveys.</summary>
internal readonly record struct Total(
    DateTimeOffset From, DateTimeOffset Until, double RecordsPerSecond, double BytesPerSecond);
