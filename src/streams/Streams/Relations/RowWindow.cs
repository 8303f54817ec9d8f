using Milena.Client;

namespace Milena.Streams;

/// <summary>
/// Defines a window frame: returns whether the value of <paramref name="row"/> depends on <paramref name="other"/>.
/// If it returns false for one distance, it must also do so for all greater distances.
/// </summary>
/// <param name="distance">The distance between the two rows; 1 if they are adjacent.</param>
public delegate bool RowReach<in T>(T row, T other, long distance);

/// <summary>Computes a value for each row in a consecutive range of a group.</summary>
/// <param name="rows">The rows whose values are needed, and all rows in their frames.</param>
/// <param name="previous">
/// For a cumulative window, the value of the row before them; the default if there is none.
/// </param>
public delegate IReadOnlyList<TValue> WindowValues<T, TValue>(IReadOnlyList<T> rows, TValue? previous);

/// <summary>A window function: a value for each row that depends on its neighbours in a sorted group.</summary>
/// <param name="Order">The order of a group's rows.</param>
/// <param name="Compute">Computes the values. It is called again for the rows that a change affects.</param>
public sealed record RowWindow<T, TValue>(IComparer<T> Order, WindowValues<T, TValue> Compute)
{
    /// <summary>The earlier rows that a value depends on; null for none.</summary>
    public RowReach<T>? Preceding { get; init; }

    /// <summary>The later rows that a value depends on; null for none.</summary>
    public RowReach<T>? Following { get; init; }

    /// <summary>
    /// Whether a value also depends on the value before it, as a running sum does. A change then affects all later
    /// rows.
    /// </summary>
    public bool IsCumulative { get; init; }

    /// <summary>
    /// Returns the event time of a row in Unix milliseconds. Set it only if <see cref="Order"/> sorts primarily by
    /// ascending event time. Rows that no future change can need are then deleted from the state.
    /// </summary>
    public Func<T, long>? TimeMs { get; init; }

    /// <summary>The serde of the values; null for the builder's default.</summary>
    public ISerde<TValue>? Values { get; init; }
}
