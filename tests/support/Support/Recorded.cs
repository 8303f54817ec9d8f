using System.Collections;
using System.Collections.Concurrent;
using System.Runtime.CompilerServices;

namespace Milena.Support;

/// <summary>
/// What a mock or a handler has seen, in order. Any thread may add, and a test waits for what it expects.
/// </summary>
public sealed class Recorded<T> : IReadOnlyCollection<T>
{
    private readonly ConcurrentQueue<T> _items = new();
    private readonly TestSignal _changes = new();

    public int Count => _items.Count;

    public void Add(T item)
    {
        _items.Enqueue(item);
        _changes.Notify();
    }

    /// <summary>Completes at the next <see cref="Add"/>.</summary>
    public Task NextChange() => _changes.Next();

    /// <summary>Completes with all items so far, as soon as they are the expected ones.</summary>
    public Task<T[]> WhenAsync(
        Func<T[], bool> isExpected, [CallerArgumentExpression(nameof(isExpected))] string? expected = null) =>
        Wait.WhenAsync(
            _changes.Next, () => Task.FromResult(_items.ToArray()), isExpected,
            items => $"{items.Length} items, the last:\n{string.Join('\n', items.TakeLast(20))}", expected);

    /// <summary>Completes with all items so far, as soon as there are at least so many.</summary>
    public Task<T[]> WhenCountAsync(int count) => WhenAsync(items => items.Length >= count, $"{count} items");

    /// <summary>Completes with the first item that matches, be it an earlier one.</summary>
    public async Task<T> FirstAsync(
        Func<T, bool> matches, [CallerArgumentExpression(nameof(matches))] string? expected = null) =>
        (await WhenAsync(items => items.Any(matches), expected)).First(matches);

    /// <summary>Enumerates a snapshot.</summary>
    public IEnumerator<T> GetEnumerator() => _items.GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
