using Milena.Sql.Execution;

namespace Milena.Sql.Server.Api;

/// <summary>Limits how many requests concurrently serialize a row in a format that uses the schema registry.</summary>
/// <remarks>
/// Serialization blocks a thread until the registry responds. Without a limit, requests could exhaust the thread pool,
/// and a registry hosted on the same node would have no thread to respond on.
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
