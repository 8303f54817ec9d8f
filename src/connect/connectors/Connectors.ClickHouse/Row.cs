namespace Milena.Connectors.ClickHouse;

/// <summary>A record as a line of an <c>INSERT</c>.</summary>
/// <param name="Columns">The column names, as written in the statement.</param>
internal sealed record Row(SinkRecord Record, string Table, List<string> Columns, byte[] Line)
{
    public long Offset => Record.Origin.Offset;

    public bool HasColumnsOf(Row other) => Columns.SequenceEqual(other.Columns);
}
