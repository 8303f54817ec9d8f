using System.Globalization;

namespace Milena.Model;

/// <summary>
/// Read-only broker settings that carry JSON status reports for which Kafka's protocol has no request. A health check
/// therefore needs only the broker's address and login. A broker returns a report only when it is requested by name.
/// </summary>
public static class NodeReports
{
    /// <summary>The node's certificates, full disks and services.</summary>
    public const string Node = "milena.report.node";

    /// <summary>The cluster's connectors, as the node's worker knows them.</summary>
    public const string Connectors = "milena.report.connectors";

    /// <summary>The cluster's persistent queries, as the node's SQL server knows them.</summary>
    public const string Queries = "milena.report.queries";

    /// <summary>The node's traffic, CPU time and memory since its start.</summary>
    public const string Usage = "milena.report.usage";

    /// <summary>The pending and overdue records of the schedule partitions that the node leads.</summary>
    public const string Schedules = "milena.report.schedules";

    /// <summary>Where the node serves HTTP. Requested alone, it needs only Describe on the cluster.</summary>
    public const string Services = "milena.report.services";

    /// <summary>Reports are split into pieces, because a setting's value is limited to 32,767 bytes.</summary>
    private const int PieceLength = 30_000;

    /// <summary>The names of all reports.</summary>
    public static IReadOnlyList<string> All { get; } = [Node, Connectors, Queries, Usage, Schedules, Services];

    /// <summary>The settings that carry a report: <c>NAME.0</c>, <c>NAME.1</c> and so on.</summary>
    /// <param name="text">In ASCII.</param>
    public static IEnumerable<(string Name, string Value)> Split(string name, string text) =>
        text.Chunk(PieceLength).Select((piece, index) => (FormatPieceName(name, index), new string(piece)));

    /// <summary>Puts a report together from the settings that hold its parts.</summary>
    /// <param name="find">The value of a setting; null if there is none.</param>
    /// <returns>Null if there is no such report.</returns>
    public static string? Join(string name, Func<string, string?> find)
    {
        var pieces = new List<string>();
        while (find(FormatPieceName(name, pieces.Count)) is { } piece)
        {
            pieces.Add(piece);
        }

        var report = string.Concat(pieces);
        return report.Length > 0 ? report : null;
    }

    private static string FormatPieceName(string name, int index) =>
        string.Create(CultureInfo.InvariantCulture, $"{name}.{index}");
}
