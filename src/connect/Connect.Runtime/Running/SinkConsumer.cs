using Milena.Client;
using Milena.Model;

namespace Milena.Connect.Runtime;

/// <summary>
/// Seeks and pauses a sink's consumer. A paused consumer returns no records but stays in its group. Partitions that
/// were revoked meanwhile are ignored.
/// </summary>
internal sealed class SinkConsumer(Consumer<byte[], byte[]> consumer)
{
    private bool _isPaused;

    public void SetPaused(bool isPaused)
    {
        if (isPaused != _isPaused)
        {
            _isPaused = isPaused;
            ApplyPauseState(consumer.Assignment);
        }
    }

    /// <summary>Pauses or resumes new partitions, to match the others.</summary>
    public void ApplyPauseState(IReadOnlyCollection<TopicPartition> partitions)
    {
        foreach (var partition in partitions)
        {
            TryRunIfAssigned(() =>
            {
                if (_isPaused)
                {
                    consumer.Pause(partition);
                }
                else
                {
                    consumer.Resume(partition);
                }
            });
        }
    }

    public void Seek(TopicPartition partition, long offset)
    {
        if (TryRunIfAssigned(() => consumer.Seek(partition, offset)))
        {
            ApplyPauseState([partition]);
        }
    }

    private static bool TryRunIfAssigned(Action action)
    {
        try
        {
            action();
            return true;
        }
        catch (InvalidOperationException)
        {
            return false;
        }
    }
}
