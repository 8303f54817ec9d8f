using System.Diagnostics.CodeAnalysis;

namespace Milena.Client;

/// <summary>The outcome for each entity of a call. Some entities may fail while others succeed.</summary>
/// <remarks>
/// The call itself throws only when it is cancelled: look at <see cref="Errors"/>, or call <see cref="ThrowIfFailed"/>.
/// </remarks>
public class Results<TKey>
    where TKey : notnull
{
    internal Results(IReadOnlyCollection<TKey> succeeded, IReadOnlyDictionary<TKey, ClientException> errors)
    {
        Succeeded = succeeded;
        Errors = errors;
    }

    /// <summary>The entities for which the call has succeeded.</summary>
    public IReadOnlyCollection<TKey> Succeeded { get; }

    /// <summary>The error of each entity that has failed; empty if none has.</summary>
    public IReadOnlyDictionary<TKey, ClientException> Errors { get; }

    /// <summary>Turns all errors into one exception. Does nothing if there is none.</summary>
    /// <exception cref="ClientException">
    /// At least one entity failed. The message names all that did, the code is that of the first.
    /// </exception>
    public void ThrowIfFailed()
    {
        if (Errors.Count > 0)
        {
            var first = Errors.Values.First();
            throw new ClientException(
                first.Code, string.Join(Environment.NewLine, Errors.Values.Select(error => error.Message)), first);
        }
    }
}

/// <summary>As <see cref="Results{TKey}"/>, with the response for each entity that succeeded.</summary>
[SuppressMessage("Naming", "CA1710", Justification = "It is no collection.")]
public sealed class Results<TKey, TValue> : Results<TKey>
    where TKey : notnull
{
    internal Results(IReadOnlyDictionary<TKey, TValue> values, IReadOnlyDictionary<TKey, ClientException> errors)
        : base([.. values.Keys], errors) => Values = values;

    /// <summary>The responses for those that succeeded.</summary>
    public IReadOnlyDictionary<TKey, TValue> Values { get; }

    /// <summary>The response for one entity.</summary>
    /// <exception cref="ClientException">This entity failed.</exception>
    /// <exception cref="KeyNotFoundException">The entity was not part of the call.</exception>
    public TValue this[TKey key]
    {
        get
        {
            if (Errors.TryGetValue(key, out var error))
            {
                throw new ClientException(error.Code, error.Message, error);
            }

            return Values[key];
        }
    }
}
