using System.Collections.Immutable;
using Milena.Client;

namespace Milena.Streams;

/// <summary>One of the streams of a cogroup.</summary>
internal abstract class CoGroupMember<TKey, TResult>
{
    public abstract ISerde<TKey> Keys { get; }

    /// <summary>Repartitions the stream if needed, and returns the node that provides its grouped records.</summary>
    public abstract (NodeDefinition Node, ImmutableHashSet<string> Sources) Connect(string store);

    public abstract Func<Node> CreateStep(ICoGroupSteps<TKey, TResult> steps);
}

internal sealed class CoGroupMember<TKey, TValue, TResult>(
    KGroupedStream<TKey, TValue> group, Func<TKey, TValue, TResult, TResult> add)
    : CoGroupMember<TKey, TResult>
{
    public override ISerde<TKey> Keys => group.SerdesInUse.Keys;

    public override (NodeDefinition Node, ImmutableHashSet<string> Sources) Connect(string store) =>
        group.Connect(store);

    public override Func<Node> CreateStep(ICoGroupSteps<TKey, TResult> steps) => () => steps.Create(add);
}

/// <summary>Creates the aggregation step for each stream of a cogroup.</summary>
internal interface ICoGroupSteps<TKey, TResult>
{
    Node Create<TValue>(Func<TKey, TValue, TResult, TResult> add);
}

internal sealed class CoGroupSteps<TKey, TResult>(StoredView<TKey, TResult> view, string store, Func<TResult> initial)
    : ICoGroupSteps<TKey, TResult>
{
    public Node Create<TValue>(Func<TKey, TValue, TResult, TResult> add) =>
        new StreamAggregate<TKey, TValue, TResult>(view, store, initial, add);
}

internal sealed class WindowedCoGroupSteps<TKey, TResult>(
    WindowedView<TKey, TResult> view, string store, Func<TResult> initial, Windows windows)
    : ICoGroupSteps<TKey, TResult>
{
    public Node Create<TValue>(Func<TKey, TValue, TResult, TResult> add) =>
        windows.CreateStep(
            new WindowedAggregation<TKey, TValue, TResult>(
                view, store, EmitStrategy.OnWindowUpdate,
                (key, value, stored) => add(key, value, stored.Has ? stored.Value : initial()))
            {
                SharesStore = true,
            });
}

internal sealed class SessionCoGroupSteps<TKey, TResult>(
    SessionView<TKey, TResult> view,
    string store,
    Func<TResult> initial,
    Func<TKey, TResult, TResult, TResult> merge,
    SessionWindows windows)
    : ICoGroupSteps<TKey, TResult>
{
    public Node Create<TValue>(Func<TKey, TValue, TResult, TResult> add) =>
        new SessionAggregate<TKey, TValue, TResult>(
            new SessionAggregation<TKey, TValue, TResult>(
                view,
                store,
                EmitStrategy.OnWindowUpdate,
                () => Maybe.Of(initial()),
                (key, value, aggregate) => add(key, value, aggregate.Value),
                (key, aggregate, session) => merge(key, aggregate.Value, session))
            {
                SharesStore = true,
            },
            windows);
}
