using System.ComponentModel;

namespace Milena.Streams;

/// <summary>Another name for <see cref="StoreResultKind"/>, for programs written against 0.3.0.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum AnswerKind
{
    /// <inheritdoc cref="StoreResultKind.Found"/>
    Found = StoreResultKind.Found,

    /// <inheritdoc cref="StoreResultKind.Absent"/>
    Absent = StoreResultKind.Absent,

    /// <inheritdoc cref="StoreResultKind.Elsewhere"/>
    Elsewhere = StoreResultKind.Elsewhere,

    /// <inheritdoc cref="StoreResultKind.NotReady"/>
    NotReady = StoreResultKind.NotReady,
}

/// <summary>Another name for <see cref="StoreResult{T}"/>, for programs written against 0.3.0.</summary>
/// <param name="Kind">See <see cref="StoreResult{T}.Kind"/>.</param>
/// <param name="Value">See <see cref="StoreResult{T}.Value"/>.</param>
/// <param name="Address">See <see cref="StoreResult{T}.Address"/>.</param>
/// <param name="Reason">See <see cref="StoreResult{T}.Reason"/>.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record StoreAnswer<T>(AnswerKind Kind, T? Value = default, string? Address = null, string? Reason = null);

/// <summary>Another name for <see cref="StoreLookups"/>, for programs written against 0.3.0.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class StoreAnswers
{
    /// <inheritdoc cref="StoreLookups.LookupAsync"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static async Task<StoreAnswer<TValue>> GetAsync<TKey, TValue>(
        this StreamsApplication application, string store, TKey key, CancellationToken cancellation = default) =>
        ToStoreAnswer(await application.LookupAsync<TKey, TValue>(store, key, cancellation));

    /// <inheritdoc cref="StoreLookups.LookupWindowsAsync"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static async Task<StoreAnswer<IReadOnlyList<KeyValuePair<DateTimeOffset, TValue>>>> GetWindowsAsync<TKey, TValue>(
        this StreamsApplication application, string store, TKey key, DateTimeOffset from, DateTimeOffset to,
        CancellationToken cancellation = default) =>
        ToStoreAnswer(await application.LookupWindowsAsync<TKey, TValue>(store, key, from, to, cancellation));

    /// <inheritdoc cref="StoreLookups.LookupSessionsAsync"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static async Task<StoreAnswer<IReadOnlyList<KeyValuePair<Window, TValue>>>> GetSessionsAsync<TKey, TValue>(
        this StreamsApplication application, string store, TKey key, DateTimeOffset from, DateTimeOffset to,
        CancellationToken cancellation = default) =>
        ToStoreAnswer(await application.LookupSessionsAsync<TKey, TValue>(store, key, from, to, cancellation));

    private static StoreAnswer<T> ToStoreAnswer<T>(StoreResult<T> result) =>
        new((AnswerKind)result.Kind, result.Value, result.Address, result.Reason);
}
