using Milena.Sql.Execution;

namespace Milena.Sql.Server.Api;

/// <summary>Bounds how many requests turn a row with a schema into a record at the same time.</summary>
/// <remarks>
/// That blocks a thread until the registry responds. Many requests at once would block all threads of the pool, which
/// the node's own registry needs for its responses.
/// </remarks>
internal static class RowWriters
{
    private static readonly SemaphoreSlim ConcurrencyLimit = new(Environment.ProcessorCount);

    /// <param name="send">Makes the record and hands it to the producer.</param>
    /// <returns>The task of <paramref name="send"/>, which completes when the row is written.</returns>
    public static async ValueTask<Task> StartAsync(Source sink, Func<Task> send, CancellationToken cancellation)
    {
        if (!UsesRegistry(sink.KeyFormat) && !UsesRegistry(sink.ValueFormat))
        {
            return send();
        }

        await ConcurrencyLimit.WaitAsync(cancellation);
        try
        {
            return send();
        }
        finally
        {
            ConcurrencyLimit.Release();
        }
    }

    private static bool UsesRegistry(string format) => format is "AVRO" or "JSON_SR" or "PROTOBUF";
}
