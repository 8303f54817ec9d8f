using System.Diagnostics.CodeAnalysis;
using Milena.Model;

namespace Milena.Client;

/// <summary>The times that a record can have. The protocol has none before 1970, and uses -1 for "none".</summary>
internal static class RecordTimestamps
{
    private static readonly DateTimeOffset None = DateTimeOffset.FromUnixTimeMilliseconds(-1);

    /// <exception cref="ClientException">The time is before 1970.</exception>
    public static long ToMilliseconds(DateTimeOffset time)
    {
        if (time < None)
        {
            throw new ClientException(
                ErrorCode.InvalidTimestamp,
                $"A record's timestamp cannot be before 1970, as {time:u} is. Put such a time into the value.");
        }

        return time.ToUnixTimeMilliseconds();
    }

    /// <summary>For pipelines that take the time from their data, and must not stop at an early one.</summary>
    [return: NotNullIfNotNull(nameof(time))]
    public static DateTimeOffset? DropIfBefore1970(DateTimeOffset? time) => time < None ? None : time;
}
