using Milena.Schemas;
using Milena.Sql.Formats;

namespace Milena.Sql.Postgres.Captured;

/// <summary>Where one schema of Debezium's change envelope has the operation and the new row.</summary>
/// <param name="Row">The schema of the table's rows.</param>
/// <param name="IsSynced">Whether the connector keeps the topic equal to the table.</param>
internal sealed record ChangeEnvelope(DataType Row, int RowIndex, int OperationIndex, bool IsSynced)
{
    /// <summary>The connector's setting. The schemas of its envelopes have a parameter of the same name.</summary>
    public const string SyncSetting = "table.sync";

    /// <exception cref="ChangeException">The schema is not that of an envelope.</exception>
    public static ChangeEnvelope Of(DataType schema)
    {
        var fields = schema.Fields.ToList();
        var rowIndex = fields.FindIndex(field => field is { Name: "after", Type.Kind: DataKind.Struct });
        var operationIndex = fields.FindIndex(field => field is { Name: "op", Type.Kind: DataKind.String });
        if (rowIndex < 0 || operationIndex < 0)
        {
            throw new ChangeException("its value is no change of a CDC source, or a transform has unwrapped it");
        }

        var isSynced = schema.Parameters.ContainsKey(SyncSetting);
        return new ChangeEnvelope(fields[rowIndex].Type, rowIndex, operationIndex, isSynced);
    }

    /// <summary>Reads a value of the topic with its schema.</summary>
    /// <exception cref="FormatException">The value has no schema, or does not fit it.</exception>
    public static TypedValue Read(TypedRecords reader, ReadOnlySpan<byte> bytes) =>
        reader.TryRead(bytes) ?? throw new ChangeException("its value has no schema");

    /// <returns>Null if the change deletes the row.</returns>
    /// <exception cref="ChangeException">The change has no row, and is no delete.</exception>
    public object?[]? FindNewRow(object? change)
    {
        var fields = change as object?[];
        if (fields?[OperationIndex] is "d")
        {
            return null;
        }

        return fields?[RowIndex] as object?[] ?? throw new ChangeException("it is a TRUNCATE, or has no row");
    }
}
