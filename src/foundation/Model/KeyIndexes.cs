namespace Milena.Model;

/// <summary>The names and limits that brokers and clients share for topics with a key index.</summary>
internal static class KeyIndexes
{
    /// <summary>The topic setting that turns the index on.</summary>
    public const string Setting = "milena.key.index";

    /// <summary>The topic setting that allows only conditional appends and rejects ordinary producers.</summary>
    public const string ConditionalOnlySetting = "milena.key.conditional.only";

    /// <summary>The header of an append's last record by which the leader recognizes a retry.</summary>
    public const string AppendIdHeader = "milena.append.id";

    /// <summary>The largest key, in bytes.</summary>
    public const int MaxKeyBytes = 4096;

    /// <summary>The most records in one append.</summary>
    public const int MaxRecordsPerAppend = 10_000;

    /// <summary>The most appends that a client puts into one request.</summary>
    public const int MaxAppendsPerRequest = 1000;

    /// <summary>The largest append id, in bytes of UTF-8.</summary>
    public const int MaxAppendIdBytes = 128;

    /// <summary>The error code of an append whose key does not have the expected version.</summary>
    public const ErrorCode Conflict = ErrorCode.InvalidUpdateVersion;

    /// <summary>Checks a key or an append against the limits.</summary>
    /// <returns>Null if an append of this size is within the limits, else a sentence that names the limit.</returns>
    public static string? CheckLimits(int keyBytes, int records = 1, int appendIdBytes = 0)
    {
        if (keyBytes > MaxKeyBytes)
        {
            return $"The key has {keyBytes} bytes. The limit in a topic with a key index is {MaxKeyBytes}.";
        }

        if (records > MaxRecordsPerAppend)
        {
            return $"The append has {records} records. The limit is {MaxRecordsPerAppend}.";
        }

        if (appendIdBytes > MaxAppendIdBytes)
        {
            return $"The append id has {appendIdBytes} bytes. The limit is {MaxAppendIdBytes}.";
        }

        return null;
    }
}
