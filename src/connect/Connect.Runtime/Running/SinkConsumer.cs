using Milena.Client;
using Milena.Model;

namespace Milena.Connect.Runtime;

/// <summary>Moves a sink's consumer, and has it rest: then it gives no records, and stays in its group. Partitions that the group has taken meanwhile are let alone.</summary>
internal sealed class SinkConsumer(Consumer<byte[], byte[]> consumer)
{
    private bool _isHeld;

    public void Hold(bool isHeld)
    {
        if (isHeld != _isHeld)
        {
            _isHeld = isHeld;
            Adopt(consumer.Assignment);
        }
    }

    /// <summary>Has new partitions rest, or not, like the others.</summary>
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

    private static bool IfAssigned(Action move)
    {
        try
        {
            move();
            return true;
        }
        catch (InvalidOperationException)
        {
            return false;
        }
    }
}
