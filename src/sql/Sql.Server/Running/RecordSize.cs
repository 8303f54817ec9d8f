using Microsoft.AspNetCore.Http;
using Milena.Client;
using Milena.Http;

namespace Milena.Sql.Server.Running;

/// <summary>Checks that the record for a statement or an inserted row fits into one produce request.</summary>
internal static class RecordSize
{
    /// <summary>Bytes reserved for the headers of the batch and of the record.</summary>
    private const int FramingBytes = 128;

    private static readonly int MaxRequestBytes = new ProducerOptions().MaxRequestBytes;

    /// <param name="what">Names the record's content in the error message, such as "row" or "statement".</param>
    /// <exception cref="RejectedException">The record is too large.</exception>
    public static void Check(string what, long bytes)
    {
        if (bytes + FramingBytes > MaxRequestBytes)
        {
            throw new RejectedException(
                StatusCodes.Status413PayloadTooLarge,
                $"The {what} has {bytes} bytes, too many for a request of {MaxRequestBytes} (max.request.size).");
        }
    }
}
