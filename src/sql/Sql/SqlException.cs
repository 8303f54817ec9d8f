namespace Milena.Sql;

/// <summary>A statement that cannot run. The message is for the user who wrote it.</summary>
public sealed class SqlException(string message, Exception? inner = null) : Exception(TruncateMessage(message), inner)
{
    private const int MaxQuotedLength = 1 << 17;

    /// <summary>PostgreSQL's SQLSTATE for the error; null for errors that only ksqlDB's dialect knows.</summary>
    public string? State { get; init; }

    /// <summary>The one-based character position of the error in the statement; null if it is unknown.</summary>
    public int? Position { get; init; }

    /// <summary>Whether a retry may succeed, because other work currently holds the memory that is needed.</summary>
    internal bool IsRetriable { get; init; } = inner is SqlException { IsRetriable: true };

    /// <summary>
    /// Truncates a message, which may quote a huge value or statement. Errors must stay small, because they are sent
    /// even when no memory can be reserved.
    /// </summary>
    internal static string TruncateMessage(string text) =>
        text is { Length: > MaxQuotedLength } ? $"{CodePoints.Substring(text, 0, MaxQuotedLength)}…" : text;
}
