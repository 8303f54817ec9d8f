namespace Milena.Sql;

/// <summary>A statement that cannot run. The message is for the user who wrote it.</summary>
public sealed class SqlException(string message, Exception? inner = null) : Exception(TruncateMessage(message), inner)
{
    private const int MaxQuotedLength = 1 << 17;

    /// <summary>PostgreSQL's SQLSTATE for the error; null for errors that only ksqlDB's dialect knows.</summary>
    public string? State { get; init; }

    /// <summary>Where the error is in the statement, in characters from 1; null if that is not known.</summary>
    public int? Position { get; init; }

    /// <summary>Whether other work holds the memory that the statement needs.</summary>
    internal bool IsRetriable { get; init; } = inner is SqlException { IsRetriable: true };

    /// <summary>
    /// Limits a text that quotes a value or statement, because an error must be sent even if no memory can be reserved.
    /// </summary>
    internal static string TruncateMessage(string text) =>
        text is { Length: > MaxQuotedLength } ? $"{CodePoints.Substring(text, 0, MaxQuotedLength)}…" : text;
}
