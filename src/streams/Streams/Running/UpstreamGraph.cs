namespace Milena.Streams;

/// <summary>A topic, and the inputs from which applications fill it.</summary>
/// <param name="Name">Its name in the cluster.</param>
/// <param name="IsWritten">
/// Whether a streams application has ever written to the topic. If so, the highest timestamp in a partition is not a
/// lower bound for the timestamps of later records.
/// </param>
internal sealed record UpstreamTopic(string Name, bool IsWritten, IReadOnlyList<UpstreamInput> Inputs);

/// <summary>A topic as one application reads it.</summary>
/// <param name="LocalName">The topic's name in the application's topology.</param>
/// <param name="KeepsTimes">
/// Whether the times that the application gives to these records reach the waiting application unchanged.
/// </param>
internal sealed record UpstreamInput(string ApplicationId, string LocalName, bool KeepsTimes, UpstreamTopic Topic);

/// <summary>
/// A snapshot of the topics and applications that records pass through before they reach this application. Does no I/O.
/// </summary>
internal sealed class UpstreamGraph(Upstream upstream, string applicationId)
{
    /// <summary>
    /// The visited topics. A value is null while the topic's inputs are being resolved, so an input that leads back to
    /// the topic is recognized as a cycle and left out.
    /// </summary>
    private readonly Dictionary<(string Topic, bool KeepsTimes), UpstreamTopic?> _topics = [];

    /// <summary>All topics that were found, each after its inputs' topics.</summary>
    public List<UpstreamTopic> Topics { get; } = [];

    /// <summary>Adds a topic that the waiting application reads.</summary>
    /// <param name="keepsTimes">Whether the application's times are the timestamps of the records.</param>
    public UpstreamTopic Add(string topic, bool keepsTimes) =>
        GetOrAddTopic(topic, topic, upstream.WritersOf(topic), keepsTimes)!;

    private UpstreamTopic? GetOrAddTopic(
        string name, string localName, IReadOnlyList<UpstreamWriter>? writers, bool keepsTimes)
    {
        if (!_topics.TryAdd((name, keepsTimes), null))
        {
            return _topics[(name, keepsTimes)];
        }

        var inputs = (writers ?? []).Where(writer => writer.ApplicationId != applicationId)
            .SelectMany(writer => FindInputs(writer, localName, keepsTimes && writer.KeepsTimes));
        var topic = new UpstreamTopic(name, IsWritten: writers is not null, [.. inputs]);
        _topics[(name, keepsTimes)] = topic;
        Topics.Add(topic);
        return topic;
    }

    private IEnumerable<UpstreamInput> FindInputs(UpstreamWriter writer, string outputTopic, bool keepsTimes)
    {
        var sinks = writer.Topology.Nodes.OfType<SinkDefinition>().Where(sink => sink.Topic == outputTopic);
        foreach (var source in TimedTopic.FindFeedingSources(sinks))
        {
            foreach (var inputTopic in source.Topics)
            {
                UpstreamTopic? topic;
                if (writer.Topology.InternalTopics.ContainsKey(inputTopic))
                {
                    topic = GetOrAddTopic($"{writer.ApplicationId}-{inputTopic}", inputTopic, [writer], keepsTimes);
                }
                else
                {
                    topic = GetOrAddTopic(
                        inputTopic, inputTopic, upstream.WritersOf(inputTopic), keepsTimes && !source.ExtractsTimes);
                }

                if (topic is not null)
                {
                    yield return new UpstreamInput(writer.ApplicationId, inputTopic, keepsTimes, topic);
                }
            }
        }
    }
}
