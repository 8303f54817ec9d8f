namespace Milena.Operations.Groups;

/// <param name="At">Monotonic time, so that setting the clock has no effect.</param>
internal readonly record struct LagSample(TimeSpan At, long Records);

/// <summary>The lag of one group in one topic. Old samples are thinned out, so their spacing grows with age.</summary>
internal sealed class LagSeries(LagSample first)
{
    public const int MaxSamples = 240;

    public static readonly TimeSpan MaxAge = TimeSpan.FromDays(1);

    private readonly List<LagSample> _samples = [first];

    public IReadOnlyList<LagSample> Samples => _samples;

    public LagSample Last => _samples[^1];

    /// <summary>When a user has last looked at the series; null if none has.</summary>
    public TimeSpan? ShownAt { get; set; }

    public void Add(LagSample sample)
    {
        if (sample.At <= Last.At)
        {
            return;
        }

        _samples.Add(sample);

        // One sample beyond the age stays, for the line that leads into the range.
        while (sample.At - _samples[1].At > MaxAge)
        {
            _samples.RemoveAt(0);
        }

        if (_samples.Count > MaxSamples)
        {
            _samples.RemoveAt(Enumerable.Range(1, MaxSamples - 1).MinBy(MeasureGapByAge));
        }
    }

    /// <returns>Zero before the first sample, and the last value after the last.</returns>
    public double Interpolate(TimeSpan at)
    {
        if (at >= Last.At)
        {
            return Last.Records;
        }

        var next = _samples.FindIndex(sample => sample.At > at);
        if (next == 0)
        {
            return 0;
        }

        var before = _samples[next - 1];
        var after = _samples[next];
        return before.Records + ((after.Records - before.Records) * ((at - before.At) / (after.At - before.At)));
    }

    /// <summary>The gap that removing a sample would leave, relative to the sample's age.</summary>
    private double MeasureGapByAge(int index) =>
        (_samples[index + 1].At - _samples[index - 1].At) / (Last.At - _samples[index].At);
}
