using System.Globalization;

namespace Milena.Bench.Compare;

/// <summary>One measured value from one repetition (round) of a benchmark (row).</summary>
public sealed record FigureSample(string Row, string Unit, string System, double Value);

/// <summary>The figures of all rounds.</summary>
public sealed class Measurements
{
    private readonly List<FigureSample> _samples = [];

    public IReadOnlyList<FigureSample> Samples => _samples;

    /// <summary>Rounds as the manual does: to three significant digits, and to two below 100.</summary>
    public static string FormatFigure(double value)
    {
        if (value == 0)
        {
            return "0";
        }

        var digits = value < 100 ? 2 : 3;
        var rounded = double.Parse(
            value.ToString($"G{digits}", CultureInfo.InvariantCulture), CultureInfo.InvariantCulture);
        var decimals = digits - 1 - (int)Math.Floor(Math.Log10(rounded));
        return rounded.ToString($"N{Math.Max(decimals, 0)}", CultureInfo.InvariantCulture);
    }

    /// <exception cref="BenchException">The value cannot be a measurement.</exception>
    public void AddSample(string row, string unit, string system, double value)
    {
        if (!double.IsFinite(value) || value < 0)
        {
            throw new BenchException($"{value} {unit} is not a possible result.", BenchException.Failed);
        }

        _samples.Add(new FigureSample(row, unit, system, value));
    }

    /// <param name="change">As <see cref="WarmUp.Change"/>. Null if there was no warm-up.</param>
    public void AddWarmUp(string row, string system, TimeSpan duration, double? change)
    {
        if (change is not null)
        {
            AddSample(row, Units.WarmUp, system, duration.TotalSeconds);
            AddSample(row, Units.WarmUpChange, system, change.Value);
        }
    }

    /// <returns>The rows for which a system was not warm at the end of its warm-up.</returns>
    public IReadOnlyList<string> FindColdRows() =>
        [
            .. _samples.Where(sample => sample.Unit == Units.WarmUpChange && !WarmUp.IsWarm(sample.Value))
                .Select(sample => sample.Row)
                .Distinct(),
        ];

    /// <returns>Null if the figure was not measured.</returns>
    public double? FindMedian(string row, string unit, string system)
    {
        var values = SortValues(row, unit, system);
        if (values.Length == 0)
        {
            return null;
        }

        return (values[(values.Length - 1) / 2] + values[values.Length / 2]) / 2;
    }

    /// <summary>The distance between the lowest and the highest round, as a share of the median.</summary>
    /// <returns>Null for fewer than two rounds, and for a median of 0.</returns>
    public double? FindSpread(string row, string unit, string system)
    {
        var values = SortValues(row, unit, system);
        var median = FindMedian(row, unit, system);
        return values.Length > 1 && median > 0 ? (values[^1] - values[0]) / median : null;
    }

    private double[] SortValues(string row, string unit, string system) =>
        [
            .. _samples.Where(sample => sample.Row == row && sample.Unit == unit && sample.System == system)
                .Select(sample => sample.Value)
                .Order(),
        ];
}
