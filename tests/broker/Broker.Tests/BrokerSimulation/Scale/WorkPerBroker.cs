using System.Globalization;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>The work of a cluster in one phase, divided by its number of brokers.</summary>
/// <param name="Counts">By <see cref="Columns"/>.</param>
/// <param name="ControllerCpuTime">Depends on the machine, and so is never compared.</param>
internal sealed record WorkPerBroker(string Phase, int NodeCount, double[] Counts, TimeSpan ControllerCpuTime)
{
    /// <summary>Leaves space for chance. Work that grows with the square of the size triples from 100 to 300.</summary>
    private const double MaxGrowth = 1.3;

    public static string[] Columns { get; } =
        ["Messages", "KB sent", "Steps", "Controller: steps", "Controller: KB allocated"];

    public static string TableHeader => $"| Phase | Brokers | {string.Join(" | ", Columns)} | Controller: CPU ms |";

    public string ToTableRow()
    {
        var cells = Counts.Append(ControllerCpuTime.TotalMilliseconds)
            .Select(count => count.ToString("0.0", CultureInfo.InvariantCulture));
        return $"| {Phase} | {NodeCount} | {string.Join(" | ", cells)} |";
    }

    /// <returns>A sentence for each count that is clearly higher than in the smaller cluster.</returns>
    public IEnumerable<string> FindGrowthSince(WorkPerBroker smaller) => Columns.Index()
        .Where(column => Counts[column.Index] > smaller.Counts[column.Index] * MaxGrowth)
        .Select(column => column.Item)
        .Select(name => $"'{name}' per broker grows from {smaller.NodeCount} to {NodeCount} brokers: {Phase}.");
}
