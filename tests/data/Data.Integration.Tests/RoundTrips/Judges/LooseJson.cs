using System.Text;
using Milena.Data.Integration.Tests.RoundTrips.Ways;

namespace Milena.Data.Integration.Tests.RoundTrips.Judges;

/// <summary>Writes slightly irregular JSON that other programs produce and Kafka's converter accepts.</summary>
internal sealed class LooseJson(TestNode node, string name, Func<string, string> loosen) : Way(node)
{
    public override string Name => name;

    public static IEnumerable<Way> All(TestNode node) =>
    [
        new LooseJson(node, "JSON behind a byte order mark", json => $"\ufeff{json}"),
        new LooseJson(node, "JSON before a zero byte", json => $"{json}\0"),
        new LooseJson(
            node, "JSON with 7.0 for an int", json => json.Replace("\"Z\":7", "\"Z\":7.0", StringComparison.Ordinal)),
    ];

    /// <summary>Changes 7.0 back to 7, because readers that pass JSON through keep the notation of numbers.</summary>
    public static object? NormalizeNumber(object? row) =>
        row is Dictionary<string, object?> fields && fields.GetValueOrDefault("Z") is Trees.Number { Text: "7.0" }
            ? new Dictionary<string, object?>(fields) { ["Z"] = new Trees.Number("7") }
            : row;

    public override bool Writes(Cell cell) => cell.IsJson && cell.Shape.Kind is Kind.Int32 or Kind.Text;

    protected override async Task<object?> WriteAsync(Cell cell, Sent row) =>
        await Node.AddSchemaPrefixAsync(cell, Encoding.UTF8.GetBytes(loosen(Trees.Json(row.Row))));
}
