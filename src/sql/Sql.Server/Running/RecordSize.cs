using Microsoft.AspNetCore.Http;
using Milena.Client;
using Milena.Http;

namespace Milena.Sql.Server.Running;

/// <summary>
/// Statements and inserted rows become records, which have to fit into a request of the node's producer.
/// </summary>
internal static class RecordSize
{
    /// <summary>Bytes reserved for the headers of the batch and of the record.</summary>
    private const int FramingBytes = 128;

    private static readonly int MaxRequestBytes = new ProducerOptions().MaxRequestBytes;

    /// <param name="what">What the record holds, for the message.</param>
    /// <exception cref="RejectedException">It does not fit.</exception>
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
