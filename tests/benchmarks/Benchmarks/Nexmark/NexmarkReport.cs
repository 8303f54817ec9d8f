using System.Globalization;

namespace Milena.Benchmarks.Nexmark;

/// <summary>Prints the table of results. Each ratio is Milena's figure divided by Flink's.</summary>
internal static class NexmarkReport
{
    private const string Columns = "{0,-32}{1,9:F0}{2,9:F0}{3,7:F2}{4,9:F0}{5,9:F0}{6,7:F2}  {7}";

    public static void Print(IReadOnlyList<QueryOutcome> outcomes, int events)
    {
        Console.WriteLine($"{events} events");
        Console.WriteLine($"{"",-32}{"1000 events / CPU s",25}{"peak MiB",25}");
        Console.WriteLine(Columns, "", "Milena", "Flink", "ratio", "Milena", "Flink", "ratio", "result of the sample");
        foreach (var outcome in outcomes)
        {
            PrintRow(
                $"{outcome.Query.Name,-4}{outcome.Query.Title}",
                [outcome],
                outcome.Failures.Count > 0 ? "FAILED" : outcome.Check);
        }

        // Both sides' means cover the same queries, and none with a wrong result.
        var passed = outcomes.Where(outcome => outcome.Failures.Count == 0).ToList();
        PrintRow($"geometric mean of {passed.Count}", passed, null);
        foreach (var outcome in outcomes)
        {
            outcome.Failures.ForEach(failure => Console.WriteLine($"{outcome.Query.Name}: {failure}"));
        }

        void PrintRow(string title, IReadOnlyList<QueryOutcome> rows, string? check)
        {
            var (milenaSpeed, milenaMemory) = Means(rows.Select(row => row.Milena));
            var (flinkSpeed, flinkMemory) = Means(rows.Select(row => row.Flink));
            Console.WriteLine(string.Format(
                CultureInfo.InvariantCulture, Columns, title, milenaSpeed, flinkSpeed, milenaSpeed / flinkSpeed,
                milenaMemory, flinkMemory,
                milenaMemory / flinkMemory, check));
        }

        (double? Speed, double? Memory) Means(IEnumerable<Usage?> usages) => (
            GeometricMean(usages.Select(usage => events / usage?.Cpu.TotalMilliseconds)),
            GeometricMean(usages.Select(usage => usage?.PeakBytes / (1024.0 * 1024))));
    }

    private static double? GeometricMean(IEnumerable<double?> values)
    {
        var logarithms = values.OfType<double>().Select(value => Math.Log(value)).ToList();
        return logarithms.Count == 0 ? null : Math.Exp(logarithms.Average());
    }
}
