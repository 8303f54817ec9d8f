namespace Milena.Connectors.MySql;

/// <summary>An event with inserted, updated or deleted rows of one table.</summary>
internal sealed class RowsEvent(LogEvent logEvent)
{
    public LogEvent Event => logEvent;

    public string Operation { get; } = FindOperation(logEvent.Type)!;

    public long TableId { get; } = new ByteReader(logEvent.Body).ReadLittleEndian(6);

    /// <returns>
    /// Debezium's operation code: c (create), u (update) or d (delete). Null if the event has no rows.
    /// </returns>
    public static string? FindOperation(EventType type) => type switch
    {
        EventType.WriteRows or EventType.WriteRowsV1 or EventType.CompressedWriteRows => "c",
        EventType.UpdateRows or EventType.UpdateRowsV1 or EventType.CompressedUpdateRows
            or EventType.PartialUpdateRows => "u",
        EventType.DeleteRows or EventType.DeleteRowsV1 or EventType.CompressedDeleteRows => "d",
        _ => null,
    };

    /// <summary>Reads and checks the event's header.</summary>
    /// <returns>A reader of the rows. An update has the old and the new row in turn.</returns>
    /// <exception cref="MissedChangesException">The event does not contain full row images.</exception>
    public ByteReader OpenRows(LoggedTable table)
    {
        if (logEvent.Type == EventType.PartialUpdateRows)
        {
            throw new MissedChangesException(
                $"an update of {table.Name} before {logEvent.End} has only parts of JSON values. Every session needs binlog_row_value_options=''");
        }

        // Bytes     Field
        // 6         table id
        // 2         flags
        // 2 + n     extra data, after a length that counts itself (version 2 only)
        // variable  number of columns
        // variable  for each row image, a bitmap of the columns that it has
        var reader = new ByteReader(logEvent.Body);
        reader.ReadBytes(8);
        var isVersion2 = logEvent.Type is >= EventType.WriteRows and <= EventType.DeleteRows;
        if (isVersion2)
        {
            reader.ReadBytes(reader.ReadLittleEndian(2) - 2);
        }

        if (reader.ReadPackedInt() != table.ColumnCount)
        {
            throw new InvalidDataException(
                $"The rows before {logEvent.End} have other columns than their table {table.Name}.");
        }

        var imageCount = Operation == "u" ? 2 : 1;
        for (var image = 0; image < imageCount; image++)
        {
            var present = reader.ReadBytes((table.ColumnCount + 7) / 8);
            if (Enumerable.Range(0, table.ColumnCount).Any(i => (present.Span[i / 8] & (1 << (i % 8))) == 0))
            {
                throw new MissedChangesException(
                    $"the rows of {table.Name} before {logEvent.End} lack columns. Every session needs binlog_row_image=FULL");
            }
        }

        return logEvent.Type >= EventType.CompressedWriteRows
            ? new ByteReader(LogEvent.Inflate(reader.Remaining))
            : reader;
    }
}
