namespace Milena.Bench.Compare;

/// <summary>Decides from the figures of short passes how long a system must warm up for one load.</summary>
/// <remarks>
/// A system is warm when a doubled warm-up changes its figure by less than a tenth. One series of passes gives both
/// figures: the middle fifth of the passes follows a warm-up of two fifths, and the last fifth follows one of four.
/// </remarks>
/// <param name="minDuration">Zero for no warm-up.</param>
public sealed class WarmUp(TimeSpan minDuration)
{
    /// <summary>A system that is not warm after so many times the least duration is measured cold.</summary>
    public const int MaxDurationFactor = 24;

    private const double MaxChange = 0.1;
    private const int Fifths = 5;

    // Java can stay at the speed of its first compiler for a while, until the second one has worked off its queue.
    private const double MaxCompilerShare = 0.05;

    private readonly List<double> _figures = [];
    private readonly List<double> _compilerShares = [];

    public TimeSpan Elapsed { get; private set; }

    /// <summary>What the doubled warm-up has changed, as a share of the earlier figure.</summary>
    /// <value>Null for fewer than five passes.</value>
    public double? Change
    {
        get
        {
            if (WindowPasses == 0)
            {
                return null;
            }

            var doubledWarmUp = _figures.Count - WindowPasses;
            var earlier = FindMedian(_figures, start: doubledWarmUp / 2);
            var later = FindMedian(_figures, start: doubledWarmUp);
            return earlier > 0 ? Math.Abs((later / earlier) - 1) : 1;
        }
    }

    public bool NeedsPass
    {
        get
        {
            if (minDuration == TimeSpan.Zero)
            {
                return false;
            }

            if (Elapsed < minDuration || Change is not { } change)
            {
                return true;
            }

            var isCompiling = FindMedian(_compilerShares, start: _figures.Count - WindowPasses) > MaxCompilerShare;
            var isSettled = IsWarm(change) && !isCompiling;
            return !isSettled && Elapsed < MaxDurationFactor * minDuration;
        }
    }

    private int WindowPasses => _figures.Count / Fifths;

    /// <param name="change">A value of <see cref="Change"/>.</param>
    public static bool IsWarm(double change) => change < MaxChange;

    /// <param name="compilerShare">The share of the system's CPU time that its JIT compiler took; 0 if unknown.</param>
    public void AddPass(double figure, TimeSpan duration, double compilerShare)
    {
        _figures.Add(figure);
        _compilerShares.Add(compilerShare);
        Elapsed += duration;
    }

    private double FindMedian(List<double> passes, int start)
    {
        var window = passes.GetRange(start, WindowPasses);
        window.Sort();
        return (window[(window.Count - 1) / 2] + window[window.Count / 2]) / 2;
    }
}
