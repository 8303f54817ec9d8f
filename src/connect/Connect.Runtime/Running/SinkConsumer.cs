using Milena.Client;
using Milena.Model;

namespace Milena.Connect.Runtime;

/// <summary>
/// Seeks and pauses a sink's consumer. A paused consumer returns no records but stays in its group. Partitions that were revoked
/// meanwhile are ignored.
/// </summary>
internal sealed class SinkConsumer(Consumer<byte[], byte[]> consumer)
{
    private bool _isHeld;

    public void Hold(bool isPaused)
    {
        if (isPaused != _isHeld)
        {
            _isHeld = isPaused;
            Adopt(consumer.Assignment);
        }
    }

    /// <summary>Pauses or resumes new partitions, to match the others.</summary>
    public void Adopt(IReadOnlyCollection<TopicPartition> partitions)
    {
        foreach (var partition in partitions)
        {
            IfAssigned(() =>
            {
                if (_isHeld)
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
        if (IfAssigned(() => consumer.Seek(partition, offset)))
        {
            Adopt([partition]);
        }
    }

    private static bool IfAssigned(Action action)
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
