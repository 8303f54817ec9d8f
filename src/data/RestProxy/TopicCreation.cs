namespace Milena.RestProxy;

/// <summary>Waits for the brokers to auto-create a missing topic before a record is sent to it.</summary>
internal static class TopicCreation
{
    /// <summary>
    /// Whether the producer has the topic's metadata, which it drops when it learns of a deletion. If not, a lookup
    /// begins.
    /// </summary>
    public static bool IsKnown(Producer producer, string topic) =>
        producer.CountPartitionsAsync(topic, new CancellationToken(canceled: true)).IsCompletedSuccessfully;

    /// <returns>
    /// False if the topic does not appear within <see cref="RestOptions.CreationTimeout"/>. A record that had already
    /// been sent would be written once the topic appears, although its client got an error.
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
