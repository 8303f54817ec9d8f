using Milena.Client;

namespace Milena.Streams;

/// <summary>
/// Whether the value of a row depends on another row. Once false, it must stay false for rows that are further away.
/// </summary>
/// <param name="distance">1 for the next row in that direction.</param>
public delegate bool RowReach<in T>(T row, T other, long distance);

/// <summary>Computes a value for each of some consecutive rows of a group.</summary>
/// <param name="rows">The rows whose values are needed, and all rows that these reach.</param>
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
    /// The event time of a row in milliseconds since 1970, if that is the first thing that <see cref="Order"/> sorts
    /// by, ascending. Rows that no change can reach any more then leave the state.
    /// </summary>
    public Func<T, long>? TimeMs { get; init; }

    /// <summary>The format of the values; null for the builder's.</summary>
    public ISerde<TValue>? Values { get; init; }
}
