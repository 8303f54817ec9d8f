using System.Globalization;

namespace Milena.Replication;

/// <summary>One replica of one partition: the name of its actor, its shard entity, and its persistence id.</summary>
public readonly record struct ReplicaId(Guid TopicId, int Partition, int BrokerId)
{
    /// <summary>
    /// All replicas of a broker form one shard. Starting 5,000 replicas takes half a second this way, and minutes with
    /// a shard per replica.
    /// </summary>
    public string ShardId => ShardIdOf(BrokerId);

    internal static string ShardIdOf(int brokerId) => brokerId.ToString(CultureInfo.InvariantCulture);

    /// <summary><c>topicId/partition@brokerId</c>, the topic id as 32 hex digits.</summary>
    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{TopicId:N}/{Partition}@{BrokerId}");

    public static bool TryParse(string text, out ReplicaId id)
    {
        id = default;
        var slashIndex = text.IndexOf('/');
        var atIndex = text.LastIndexOf('@');
        if (slashIndex < 0 || atIndex < slashIndex)
        {
            return false;
        }

        var topicText = text.AsSpan(0, slashIndex);
        var partitionText = text.AsSpan(slashIndex + 1, atIndex - slashIndex - 1);
        var brokerText = text.AsSpan(atIndex + 1);
        if (!Guid.TryParseExact(topicText, "N", out var topicId)
            || !int.TryParse(partitionText, NumberStyles.None, CultureInfo.InvariantCulture, out var partition)
            || !int.TryParse(brokerText, NumberStyles.None, CultureInfo.InvariantCulture, out var brokerId))
        {
            return false;
        }

        id = new ReplicaId(topicId, partition, brokerId);
        return true;
    }

    public static ReplicaId Parse(string text)
    {
        if (!TryParse(text, out var id))
        {
            throw new FormatException($"'{text}' is not a replica id of the form topicId/partition@brokerId.");
        }

        return id;
    }
}
