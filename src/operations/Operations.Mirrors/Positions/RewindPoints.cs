using Milena.Model;
using Offsets = System.Collections.Generic.IReadOnlyDictionary<Milena.Model.TopicPartition, Milena.Client.CommittedOffset>;

namespace Milena.Operations.Mirrors.Positions;

/// <summary>
/// Finds the newest position in an application's inputs from which it needs no record of its repartition topics. No
/// I/O.
/// </summary>
/// <remarks>
/// Each point has read the repartition topics up to their ends at the point before. A record passes each topic at most
/// once, so with N topics, all results of the inputs from N points ago have arrived.
/// </remarks>
internal sealed class RewindPoints
{
    /// <summary>The oldest comes first.</summary>
    private readonly List<(Offsets Position, IReadOnlyDictionary<TopicPartition, long> Ends)> _points = [];

    /// <summary>Null until enough positions were released.</summary>
    public Offsets? Safe { get; private set; }

    /// <param name="released">A position whose results have arrived.</param>
    /// <param name="ends">
    /// The ends of the repartition topics that it reads. They must be read after it was released.
    /// </param>
    public void Add(Offsets released, IReadOnlyDictionary<TopicPartition, long> ends)
    {
        var topicCount = ends.Keys.Select(partition => partition.Topic).Distinct().Count();

        // A position without lag follows itself, and so is safe at once.
        for (var added = 0; added <= topicCount; added++)
        {
            if (_points.Count > 0 && !HasRead(_points[^1].Ends))
            {
                break;
            }

            _points.Add((released, ends));
        }

        if (_points.Count > topicCount)
        {
            _points.RemoveRange(0, _points.Count - topicCount - 1);
            Safe = _points[0].Position;
        }

        bool HasRead(IReadOnlyDictionary<TopicPartition, long> earlier) =>
            earlier.All(end => released.GetValueOrDefault(end.Key).Offset >= end.Value);
    }
}
