using Milena.Data.Modules;

namespace Milena.Data.Integration.Tests.RoundTrips.Ways;

/// <summary>The REST proxy, version 3.</summary>
internal sealed class Rest(TestNode node) : Way(node)
{
    public override bool Writes(Cell cell) => TypeOf(cell) is not null;

    public override bool Reads(Cell cell) => Writes(cell);

    public override object Shown(Cell cell, Shape leaf, object value) => Spelling.InJsonOf(cell, leaf, value);

    public override async Task<object?[]> WriteAsync(Cell cell, IReadOnlyList<Sent> rows)
    {
        var formatProperty = await Node.RegisterSchemaAsync(cell) is { } schema
            ? $"\"schema_id\":{schema.Id}"
            : $"\"type\":\"{TypeOf(cell)}\"";
        var body = rows.Select(
            row => $$"""{"key":{"type":"STRING","data":"{{row.Key}}"},"value":{ {{formatProperty}},"data":{{Trees.Json(row.Row)}} } }""");
        var responses =
            await Node.PostAsync(Node.Running.AddressOf(RestModule.Port)!, PathOf(cell), string.Concat(body));
        return
        [
            .. responses.Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Select(
                    response => Trees.Parse(response).At("message") is string message ? new Rejection(message) : null),
        ];
    }

    public override async Task<object?[]> ReadAsync(Cell cell, IReadOnlyList<Stored> records)
    {
        var values = new List<object?>();
        while (values.Count < records.Count)
        {
            var path = $"{PathOf(cell)}?from=0:{values.Count}&limit={records.Count - values.Count}&value_format={TypeOf(cell)}";
            values.AddRange(
                ((List<object?>)Trees.Parse(
                    await Node.Http.GetStringAsync(new Uri(Node.Running.AddressOf(RestModule.Port)!, path)))!)
                    .Select(
                        record => record.At("value", "message") is string error
                            ? new Rejection(error)
                            : record.At("value", "data")));
        }

        return [.. values];
    }

    private static string? TypeOf(Cell cell) => (cell.Format, cell.Shape.Kind) switch
    {
        (Format.Plain, Kind.Text) => "STRING",
        (Format.Plain, Kind.Bytes) => "BINARY",
        (Format.Plain or Format.Delimited, _) => null,
        _ => $"{cell.Format}".ToUpperInvariant(),
    };

    private string PathOf(Cell cell) => $"v3/clusters/{Node.Running.ClusterId}/topics/{cell.Topic}/records";
}
