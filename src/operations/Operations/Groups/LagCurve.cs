namespace Milena.Operations.Groups;

/// <summary>A group's lag in records over a time that ends now.</summary>
/// <param name="Values">In equal steps, the oldest first. Empty until there are two samples.</param>
internal sealed record LagCurve(TimeSpan Range, IReadOnlyList<double> Values)
{
    private const int Steps = 120;

    /// <param name="maxRange">The range is shorter while the series are younger.</param>
    public static LagCurve Sum(IReadOnlyList<LagSeries> topics, TimeSpan now, TimeSpan maxRange)
    {
        if (topics.All(topic => topic.Samples.Count < 2))
        {
            return new LagCurve(TimeSpan.Zero, []);
        }

        var age = now - topics.Min(topic => topic.Samples[0].At);
        var range = age < maxRange ? age : maxRange;
        var times = Enumerable.Range(0, Steps + 1).Select(step => now - range + (range * step / Steps));
        return new LagCurve(range, [.. times.Select(at => topics.Sum(topic => topic.Interpolate(at)))]);
    }
}
