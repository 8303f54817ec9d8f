namespace Milena.Connectors.SqlServer;

/// <summary>The log position and time of a row, for the field <c>source</c> of its record.</summary>
/// <param name="Snapshot">
/// The row's place in a snapshot, such as <c>first</c> or <c>last</c>; <c>false</c> for changes.
/// </param>
internal sealed record Origin(string Snapshot, long TimeUs, Lsn Commit, Lsn? Change = null, long? Serial = null)
{
    private const string Connector = "sqlserver";

    public static Schema SourceSchema { get; } = Envelope.SourceSchemaOf(
        Connector,
        new Field("schema", Schema.String),
        new Field("table", Schema.String),
        new Field("change_lsn", Schema.String.Optional()),
        new Field("commit_lsn", Schema.String.Optional()),
        new Field("event_serial_no", Schema.Int64.Optional()));

    /// <summary>The envelope's field <c>source</c>.</summary>
    public Struct ToSource(Envelope envelope, SqlServerSettings settings, CapturedTable table)
    {
        var source = envelope.SourceOf(SourceSchema, Connector, settings.NamedDatabase!, Snapshot, TimeUs);
        source["schema"] = table.SchemaName;
        source["table"] = table.Name;
        source["change_lsn"] = Change?.ToString();
        source["commit_lsn"] = Commit.ToString();
        source["event_serial_no"] = Serial;
        return source;
    }
}
