using System.Runtime.CompilerServices;
using Microsoft.Extensions.Options;
using Milena.Client.Hosting;

namespace Milena.Client.EntityFrameworkCore;

/// <summary>Finds the settings with which a group's inbox lets a record have its effect twice.</summary>
internal sealed class InboxCheck(string group, IOptions<InboxOptions> options) : IConsumerCheck
{
    public async IAsyncEnumerable<string> FindWarningsAsync(
        ConsumerSetup consumer, [EnumeratorCancellation] CancellationToken cancellation)
    {
        if (consumer.Group != group)
        {
            yield break;
        }

        if (!consumer.Options.ReadsCommitted)
        {
            yield return "ReadCommitted is set to false, so the inbox also takes the records of aborted transactions.";
        }

        var retention = options.Value.Retention;
        if (retention == TimeSpan.MaxValue)
        {
            yield break;
        }

        var topics = await TopicLimits.ReadAsync(consumer.Client, consumer.Topics, cancellation).ConfigureAwait(false);
        foreach (var (topic, limits) in topics)
        {
            if ((limits.RetentionMs ?? long.MaxValue) > retention.TotalMilliseconds)
            {
                yield return $"The topic '{topic}' keeps records for longer than the inbox's Retention of {retention}. "
                    + "A replay or a reset of offsets would handle the older ones again.";
            }
        }
    }
}
