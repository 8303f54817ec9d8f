using System.Collections.Immutable;

namespace Milena.Streams;

/// <content>Groups of several streams.</content>
public sealed partial class KGroupedStream<TKey, TValue>
{
    /// <summary>Begins to add the records of several streams up to one result for each key.</summary>
    /// <param name="add">Gets the key, the record's value, and what there is so far.</param>
    public CoGroupedKStream<TKey, TResult> CoGroup<TResult>(Func<TKey, TValue, TResult, TResult> add) => new CoGroupedKStream<TKey, TResult>(_builder).CoGroup(this, add);

    /// <summary>The step that grouped records come from, behind the topic that they go through where their keys have changed.</summary>
    /// <param name="store">Names that topic where the group has no name.</param>
    internal (NodeDefinition Node, ImmutableHashSet<string> Sources) Connect(string store) => _stream.Grouped(_name ?? store, Keys, Values);
}
