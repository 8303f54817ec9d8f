using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Postgres.Types;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Postgres;

/// <summary>Writes RowDescription and DataRow.</summary>
internal static class RowMessages
{
    private const char NoData = 'n';
    private const char RowDescription = 'T';

    /// <param name="columns">Null for a statement without rows.</param>
    public static void Describe(Output output, IReadOnlyList<ResultColumn>? columns, IReadOnlyList<ushort> formats)
    {
        if (columns is null)
        {
            output.Send(NoData);
            return;
        }

        output.Begin(RowDescription).Int16(columns.Count);
        foreach (var (index, column) in columns.Index())
        {
            var type = PgOids.Of(column.Type);
            // The table OID and column number are zero ("not a table column"), so that tools do not offer to edit the
            // result.
            output.Text(column.Name)
                .Int32(0)
                .Int16(0)
                .Int32(type.Oid)
                .Int16(type.Length)
                .Int32(PgOids.ModifierOf(column.Type));
            output.Int16(Portal.IsBinary(formats, index) ? 1 : 0);
        }

        output.End();
    }

    /// <param name="begin">
    /// Begins the message of a row: DataRow, or CopyData of a binary COPY, which has the same body.
    /// </param>
    public static Action<object?[]> CreateRowWriter(
        Output output, Cursor rows, IReadOnlyList<ushort> formats, Action begin)
    {
        var writers = rows.Columns.Select(CreateValueWriter).ToArray();
        return row =>
        {
            begin();
            output.Int16(writers.Length);
            for (var i = 0; i < writers.Length; i++)
            {
                output.Value(row[i], writers[i]);
            }

            output.End();
        };

        Action<object> CreateValueWriter(ResultColumn column, int index)
        {
            if (Portal.IsBinary(formats, index))
            {
                return BinaryValues.CreateWriter(output, column.Type, rows.Context);
            }

            return value => output.Utf8(PgText.Format(value, column.Type, rows.Context));
        }
    }
}
