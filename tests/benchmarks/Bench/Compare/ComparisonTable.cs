namespace Milena.Bench.Compare;

/// <summary>Prints each system's medians, and Milena's ratios to the others.</summary>
internal sealed class ComparisonTable(CompareOptions options, Measurements measurements, TextWriter output)
{
    private const string Missing = "-";

    private readonly string[] _systems = [.. SystemNames.All.Intersect(options.Systems)];

    private IEnumerable<string> Peers =>
        _systems.Contains(SystemNames.Milena) ? _systems.Except([SystemNames.Milena]) : [];

    public void PrintHeader()
    {
        if (options.IsTrial)
        {
            output.WriteLine(
                "A trial: this run is shortened or scaled, so its figures are not comparable with the manual's.");
        }

        PrintLine("row", "median (spread)", [.. _systems, .. Peers.Select(peer => $"milena/{peer}")]);
    }

    public void PrintRow(string row, TimeSpan duration)
    {
        var units = measurements.Samples.Where(sample => sample.Row == row).Select(sample => sample.Unit).ToList();
        foreach (var unit in units.Except([Units.WarmUp, Units.WarmUpChange]))
        {
            var medians = _systems.Select(system => FormatMedian(row, unit, system));
            var ratios = Peers.Select(peer => FormatRatio(row, unit, peer));
            PrintLine(row, unit, [.. medians, .. ratios]);
        }

        if (units.Contains(Units.WarmUp))
        {
            PrintLine(row, "warm-up; change", [.. _systems.Select(system => FormatWarmUp(row, system))]);
        }

        output.WriteLine($"{row,-15} took {duration.TotalSeconds:0} s");
    }

    private string FormatMedian(string row, string unit, string system)
    {
        if (measurements.FindMedian(row, unit, system) is not { } median)
        {
            return Missing;
        }

        var figure = Measurements.FormatFigure(median);
        return measurements.FindSpread(row, unit, system) is { } spread ? $"{figure} ({spread:0%})" : figure;
    }

    private string FormatRatio(string row, string unit, string peer)
    {
        var quotient = measurements.FindMedian(row, unit, SystemNames.Milena)
            / measurements.FindMedian(row, unit, peer);
        return quotient is { } ratio && double.IsFinite(ratio) ? $"{ratio:0.00}" : Missing;
    }

    private string FormatWarmUp(string row, string system)
    {
        if (measurements.FindMedian(row, Units.WarmUpChange, system) is not { } change)
        {
            return Missing;
        }

        var cell = $"{measurements.FindMedian(row, Units.WarmUp, system):0} s; {change:0%}";
        return WarmUp.IsWarm(change) ? cell : $"COLD {cell}";
    }

    private void PrintLine(string row, string unit, string[] cells) =>
        output.WriteLine($"{row,-15} {unit,-15}{string.Concat(cells.Select(cell => $" {cell,15}"))}");
}
