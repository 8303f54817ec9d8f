using Milena.Client;

namespace Milena.RestProxy;

/// <summary>Has the brokers create a topic that is missing, where they do that, before a record is sent to it.</summary>
internal static class TopicCreation
{
    /// <returns>False when it is not there within <see cref="RestOptions.CreationTimeout"/>. A record that was on its way by then would be written as soon as it is, whatever its sender was told.</returns>
    public static async Task<bool> TryAsync(Producer producer, string topic, RestOptions options, CancellationToken cancellation)
    {
        using var patience = new CancellationTokenSource(options.CreationTimeout, options.Time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation, patience.Token);
        try
        {
            await producer.CountPartitionsAsync(topic, limit.Token);
        }
        catch (ClientException)
        {
            // Each record hears of it.
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return false;
        }

        return true;
    }
}
