namespace Milena.RestProxy;

/// <summary>Waits for the brokers to auto-create a missing topic before a record is sent to it.</summary>
internal static class TopicCreation
{
    /// <summary>
    /// Returns whether the producer has cached the topic's metadata, and starts a lookup if not. The cancelled token
    /// keeps the call from waiting. The producer drops the metadata when it learns that the topic was deleted.
    /// </summary>
    public static bool IsKnown(Producer producer, string topic) =>
        producer.CountPartitionsAsync(topic, new CancellationToken(canceled: true)).IsCompletedSuccessfully;

    /// <returns>
    /// False if the topic does not appear within <see cref="RestOptions.CreationTimeout"/>. Callers wait here before
    /// they send: a queued record would still be written once the topic appears, even after its client got an error.
    /// </returns>
    public static async Task<bool> TryWaitForTopicAsync(
        Producer producer, string topic, RestOptions options, CancellationToken cancellation)
    {
        using var timeout = new CancellationTokenSource(options.CreationTimeout, options.Time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation, timeout.Token);
        try
        {
            await producer.CountPartitionsAsync(topic, limit.Token);
        }
        catch (ClientException)
        {
            // Sending then reports the error for each record.
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return false;
        }

        return true;
    }
}
