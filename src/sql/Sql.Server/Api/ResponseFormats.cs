using System.Text.Json;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Api;

/// <summary>How the rows of a response are written.</summary>
internal abstract class ResponseFormat
{
    /// <summary>One JSON array of objects. Each object names its kind: header, row or message.</summary>
    public static ResponseFormat Objects { get; } = new ObjectFormat();

    /// <summary>One line with the columns, then one line per row.</summary>
    public static ResponseFormat Lines { get; } = new LineFormat();

    /// <summary>As <see cref="Lines"/>, with an object for each deleted row. ksqlDB lacks this format.</summary>
    public static ResponseFormat Changes { get; } = new ChangeFormat();

    /// <summary>The columns and the rows in one array.</summary>
    public static ResponseFormat Array { get; } = new ArrayFormat();

    public abstract string MediaType { get; }

    public virtual string Begin => "[";

    /// <summary>Whether the client also gets tombstones: the keys of rows that were deleted from the table.</summary>
    public virtual bool HasTombstones => false;

    /// <summary>The separator between two parts of a response.</summary>
    public virtual string Between => ",";

    public virtual string End => "]";

    public abstract void WriteHeader(Utf8JsonWriter writer, RowStream stream);

    public abstract void WriteRow(Utf8JsonWriter writer, RowStream stream, ResultRow row);

    public virtual void WriteError(Utf8JsonWriter writer, ApiException error) => ApiJson.WriteError(writer, error);

    /// <summary>
    /// Returns a callback that writes a query's final message; null if the format has no final message.
    /// </summary>
    public virtual Action<Utf8JsonWriter>? FinalMessage(string message) => null;

    private static void WriteValues(Utf8JsonWriter writer, RowStream stream, ResultRow row)
    {
        writer.WriteStartArray();
        for (var i = 0; i < row.Values.Length; i++)
        {
            ApiValues.Write(writer, row.Values[i], stream.Columns[i].Type);
        }

        writer.WriteEndArray();
    }

    private static void WriteColumns(Utf8JsonWriter writer, RowStream stream)
    {
        writer.WriteStartObject();
        writer.WriteString("queryId", stream.Id);
        writer.WriteStartArray("columnNames");
        foreach (var column in stream.Columns)
        {
            writer.WriteStringValue(column.Name);
        }

        writer.WriteEndArray();
        writer.WriteStartArray("columnTypes");
        foreach (var column in stream.Columns)
        {
            writer.WriteStringValue(column.Type.ToString());
        }

        writer.WriteEndArray();
        writer.WriteEndObject();
    }

    private sealed class ObjectFormat : ResponseFormat
    {
        public override string MediaType => ApiJson.MediaType;

        public override bool HasTombstones => true;

        public override string Between => ",\n";

        public override string End => "]\n";

        public override void WriteHeader(Utf8JsonWriter writer, RowStream stream)
        {
            writer.WriteStartObject();
            writer.WriteStartObject("header");
            writer.WriteString("queryId", stream.Id);
            writer.WriteString("schema", stream.Schema);
            writer.WriteEndObject();
            writer.WriteEndObject();
        }

        public override void WriteRow(Utf8JsonWriter writer, RowStream stream, ResultRow row)
        {
            writer.WriteStartObject();
            writer.WriteStartObject("row");
            writer.WritePropertyName("columns");
            WriteValues(writer, stream, row);
            if (row.IsGone)
            {
                writer.WriteBoolean("tombstone", true);
            }

            writer.WriteEndObject();
            writer.WriteEndObject();
        }

        public override void WriteError(Utf8JsonWriter writer, ApiException error)
        {
            writer.WriteStartObject();
            writer.WritePropertyName("errorMessage");
            ApiJson.WriteError(writer, error);
            writer.WriteEndObject();
        }

        public override Action<Utf8JsonWriter> FinalMessage(string message) => writer =>
        {
            writer.WriteStartObject();
            writer.WriteString("finalMessage", message);
            writer.WriteEndObject();
        };
    }

    private class LineFormat : ResponseFormat
    {
        public override string MediaType => "application/vnd.ksqlapi.delimited.v1";

        public override string Begin => "";

        public override string Between => "\n";

        public override string End => "\n";

        public override void WriteHeader(Utf8JsonWriter writer, RowStream stream) => WriteColumns(writer, stream);

        public override void WriteRow(Utf8JsonWriter writer, RowStream stream, ResultRow row) =>
            WriteValues(writer, stream, row);
    }

    private sealed class ChangeFormat : LineFormat
    {
        public override string MediaType => "application/vnd.milena.changes.v1";

        public override bool HasTombstones => true;

        public override void WriteRow(Utf8JsonWriter writer, RowStream stream, ResultRow row)
        {
            if (!row.IsGone)
            {
                WriteValues(writer, stream, row);
                return;
            }

            writer.WriteStartObject();
            writer.WritePropertyName("deleted");
            WriteValues(writer, stream, row);
            writer.WriteEndObject();
        }
    }

    private sealed class ArrayFormat : ResponseFormat
    {
        public override string MediaType => "application/json";

        public override void WriteHeader(Utf8JsonWriter writer, RowStream stream) => WriteColumns(writer, stream);

        public override void WriteRow(Utf8JsonWriter writer, RowStream stream, ResultRow row) =>
            WriteValues(writer, stream, row);
    }
}
