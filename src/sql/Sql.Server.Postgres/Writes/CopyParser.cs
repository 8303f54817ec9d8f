using Milena.Sql.Postgres;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Postgres.Writes;

/// <summary>Parses the data of COPY FROM, which arrives in pieces that may end anywhere.</summary>
internal abstract class CopyParser
{
    /// <summary>Several times the limit of a record, because escapes and hexadecimal digits take more.</summary>
    protected const int MaxRowBytes = 8 << 20;

    /// <summary>The number of the line or row that is being read, from 1.</summary>
    public long Line { get; protected set; } = 1;

    /// <summary>The column whose value is being read; null between values.</summary>
    public string? Column { get; protected set; }

    /// <summary>The bytes that are kept of an incomplete row.</summary>
    public abstract int BufferBytes { get; }

    /// <exception cref="SqlException">An option names a column that is not copied.</exception>
    public static CopyParser Create(CopyOptions options, IReadOnlyList<ResultColumn> columns, PgContext context) =>
        options.IsBinary ? new BinaryCopyParser(columns, context) : new TextCopyParser(options, columns, context);

    /// <summary>Consumes data up to the end of the next row.</summary>
    /// <param name="isLast">Whether no more data follows.</param>
    /// <returns>A value or a <see cref="Parsing.DefaultValue"/> for each column; null if the data has no further row.</returns>
    /// <exception cref="SqlException">The data is malformed, or a value is not of its column's type.</exception>
    public abstract object?[]? ReadRow(ref ReadOnlyMemory<byte> data, bool isLast);

    protected static SqlException CreateFormatError(string message) => SqlError.Of(SqlError.BadCopyFileFormat, message);

    protected static SqlException CreateTooLongError() =>
        SqlError.Of(SqlError.ProgramLimitExceeded, $"a row of COPY may have {MaxRowBytes >> 20} MiB");
}
