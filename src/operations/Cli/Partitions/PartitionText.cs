using System.Globalization;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Groups;

namespace Milena.Cli.Partitions;

/// <summary>Partitions as users name them: <c>orders</c> for all of a topic, <c>orders:0,2</c> for some.</summary>
internal static class PartitionText
{
    /// <exception cref="CommandException">The text names no partitions.</exception>
    public static ResetScope Parse(string text)
    {
        var colon = text.IndexOf(':');
        if (colon < 0)
        {
            return new ResetScope(text);
        }

        var numbers = new List<int>();
        foreach (var part in text[(colon + 1)..].Split(','))
        {
            if (!int.TryParse(part, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
            {
                throw new CommandException($"'{text}' names no partitions. Write TOPIC or TOPIC:0,1");
            }

            numbers.Add(number);
        }

        return new ResetScope(text[..colon], numbers);
    }

    /// <summary>The partitions that the texts name, with their descriptions.</summary>
    /// <exception cref="ClientException">There is no such topic.</exception>
    /// <exception cref="CommandException">There is no such partition.</exception>
    public static async Task<IReadOnlyDictionary<TopicPartition, PartitionDescription>> FindAsync(
        AdminClient admin, IEnumerable<string> texts)
    {
        var scopes = texts.Select(Parse).ToList();
        var topics =
            await admin.DescribeTopicsAsync(scopes.Select(scope => scope.Topic).Distinct()).ConfigureAwait(false);
        topics.ThrowIfFailed();
        var found = new Dictionary<TopicPartition, PartitionDescription>();
        foreach (var (topic, numbers) in scopes)
        {
            var partitionsByNumber = topics[topic].Partitions.ToDictionary(partition => partition.Partition);
            foreach (var number in numbers ?? partitionsByNumber.Keys)
            {
                if (!partitionsByNumber.TryGetValue(number, out var partition))
                {
                    throw new CommandException(
                        $"The topic '{topic}' has no partition {number}: its last one is {partitionsByNumber.Keys.Max()}.",
                        ExitCodes.Failure);
                }

                found[new TopicPartition(topic, number)] = partition;
            }
        }

        return found;
    }
}
