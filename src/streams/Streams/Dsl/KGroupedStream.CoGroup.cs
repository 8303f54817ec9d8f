using System.Collections.Immutable;

namespace Milena.Streams;

/// <content>Groups of several streams.</content>
public sealed partial class KGroupedStream<TKey, TValue>
{
    /// <summary>Starts a cogroup, which aggregates several streams into one result per key.</summary>
    /// <param name="add">Gets the key, the record's value, and the current aggregate.</param>
    public CoGroupedKStream<TKey, TResult> CoGroup<TResult>(Func<TKey, TValue, TResult, TResult> add) =>
        new CoGroupedKStream<TKey, TResult>(_builder).CoGroup(this, add);

    /// <summary>
    /// The step that provides the grouped records. If the keys have changed, this is the source of a repartition topic.
    /// </summary>
    /// <param name="store">Names the repartition topic if the group has no name.</param>
    internal (NodeDefinition Node, ImmutableHashSet<string> Sources) Connect(string store) =>
        _stream.RepartitionForGrouping(_name ?? store, Keys, Values);
}
