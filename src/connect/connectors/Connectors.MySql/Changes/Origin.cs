namespace Milena.Connectors.MySql;

/// <summary>The log position and time of a row, for the field <c>source</c> of its record.</summary>
/// <param name="Snapshot">
/// The row's place in a snapshot, such as <c>first</c> or <c>last</c>; <c>false</c> for changes.
/// </param>
/// <param name="Row">The row's index within its binlog event.</param>
internal sealed record Origin(
    string Snapshot,
    BinlogPosition Point,
    long TimeUs,
    long ServerId = 0,
    string? Gtid = null,
    int Row = 0,
    long? Thread = null)
{
    public static Schema CreateSchema(string connector) => Envelope.SourceSchemaOf(
        connector,
        new Field("table", Schema.String.Optional()),
        new Field("server_id", Schema.Int64),
        new Field("gtid", Schema.String.Optional()),
        new Field("file", Schema.String),
        new Field("pos", Schema.Int64),
        new Field("row", Schema.Int32),
        new Field("thread", Schema.Int64.Optional()),
        new Field("query", Schema.String.Optional()));

    /// <summary>The envelope's field <c>source</c>.</summary>
    public Struct ToSource(Envelope envelope, MySqlSettings settings, CapturedTable table)
    {
        var source = envelope.SourceOf(settings.SourceSchema, settings.Connector, table.SchemaName, Snapshot, TimeUs);
        source["table"] = table.Name;
        source["server_id"] = ServerId;
        source["gtid"] = Gtid;
        source["file"] = Point.File;
        source["pos"] = Point.Position;
        source["row"] = Row;
        source["thread"] = Thread;
        return source;
    }
}
