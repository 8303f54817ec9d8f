using System.Globalization;

namespace Milena.Connectors.Postgres;

/// <summary>The log position and time of a change, for the field <c>source</c> of its record.</summary>
/// <param name="Snapshot">
/// The row's place in a snapshot, such as <c>first</c> or <c>last</c>; <c>false</c> for changes.
/// </param>
internal sealed record Origin(string Snapshot, long? Transaction, ulong Lsn, ulong? Commit, long TimeUs)
{
    private const string Connector = "postgresql";

    public static Schema Schema { get; } = Envelope.SourceSchemaOf(
        Connector,
        new Field("schema", Schema.String),
        new Field("table", Schema.String),
        new Field("txId", Schema.Int64.Optional()),
        new Field("lsn", Schema.Int64.Optional()),
        new Field("xmin", Schema.Int64.Optional()));

    /// <summary>The envelope's field <c>source</c>.</summary>
    public Struct ToSource(Envelope envelope, string database, CapturedTable table)
    {
        var source = envelope.SourceOf(Schema, Connector, database, Snapshot, TimeUs);
        var commitJson = Commit is { } commit ? $"\"{commit}\"" : "null";
        source["sequence"] = string.Create(CultureInfo.InvariantCulture, $"[{commitJson},\"{Lsn}\"]");
        source["schema"] = table.SchemaName;
        source["table"] = table.Name;
        source["txId"] = Transaction;
        source["lsn"] = (long)Lsn;
        return source;
    }
}
