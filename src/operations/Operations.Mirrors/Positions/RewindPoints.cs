using Milena.Model;
using Offsets = System.Collections.Generic.IReadOnlyDictionary<Milena.Model.TopicPartition, Milena.Client.CommittedOffset>;

namespace Milena.Operations.Mirrors.Positions;

/// <summary>
/// Finds the newest input position from which an application can restart without needing any existing record of its
/// repartition topics. Performs no I/O.
/// </summary>
/// <remarks>
/// A new point is recorded once the application has consumed its repartition topics up to the previous point's end
/// offsets. So between two points, every record in flight passes at least one repartition topic. A record passes each
/// topic at most once, so with N topics, the input from N points ago is fully processed and its output is mirrored.
/// </remarks>
internal sealed class RewindPoints
{
    /// <summary>The recorded points, oldest first.</summary>
    private readonly List<(Offsets Position, IReadOnlyDictionary<TopicPartition, long> Ends)> _points = [];

    /// <summary>The newest safe restart position; null until enough points have been recorded.</summary>
    public Offsets? SafePosition { get; private set; }

    /// <param name="released">A position whose results have arrived.</param>
    /// <param name="ends">
    /// The end offsets of the application's repartition topics, read after the position was released.
    /// </param>
    /// <param name="drained">The partitions that have no record between the position and the end.</param>
    public void Add(
        Offsets released, IReadOnlyDictionary<TopicPartition, long> ends, IReadOnlySet<TopicPartition>? drained = null)
    {
        var topicCount = ends.Keys.Select(partition => partition.Topic).Distinct().Count();

        // A position without lag has consumed its own end offsets. It is added N + 1 times, and so is safe at once.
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
            SafePosition = _points[0].Position;
        }

        bool HasRead(IReadOnlyDictionary<TopicPartition, long> earlier) => earlier.All(
            end => released.GetValueOrDefault(end.Key).Offset >= end.Value || drained?.Contains(end.Key) == true);
    }
}
