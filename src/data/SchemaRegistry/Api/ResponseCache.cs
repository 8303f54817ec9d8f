using System.Runtime.CompilerServices;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Caching.Memory;
using Milena.Http;
using Milena.Security;

namespace Milena.SchemaRegistry.Api;

/// <summary>The checks that must pass before a cached response is reused.</summary>
/// <param name="Subject">The subject that the client must be allowed to use.</param>
/// <param name="Operation">
/// The operation to authorize, with auditing. Null for a lookup by schema id. That result never changes, so the subject
/// only has to be visible to the client, and the registry need not catch up with its topic first.
/// </param>
/// <param name="Request">The request body. The subjects that it references must be visible to the client.</param>
internal sealed record CacheCondition(string Subject, Operation? Operation, SchemaRequest? Request = null);

/// <summary>
/// Caches the responses to requests that change nothing, so that a repeated request is not parsed again. Thread-safe.
/// </summary>
/// <remarks>
/// Responses are cached per registry state, so any new record in the schemas topic invalidates all of them. Permissions
/// are checked for each request.
/// </remarks>
internal sealed class ResponseCache(RegistryLog log)
{
    private const int MaxBytes = 8 << 20;
    private const int MaxBodyBytes = 16 << 10;
    private const int MaxResponseBytes = 256 << 10;
    private const int EntryBytes = 512;

    private readonly ConditionalWeakTable<RegistryState, MemoryCache> _byState = [];

    /// <summary>Serves cache hits. Add it to routes whose handlers respond with <see cref="WriteAsync"/>.</summary>
    public InlineHandler Handler => new(TryRespondFromCacheAsync) { MaxBodyBytes = MaxBodyBytes };

    /// <param name="state">The state that the response was made from.</param>
    /// <param name="condition">Null if the response must not be cached.</param>
    public Task WriteAsync(HttpContext context, SchemaResponse response, RegistryState state, CacheCondition? condition)
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(response, RegistryJson.Relaxed.SchemaResponse);
        if (condition is not null && json.Length <= MaxResponseBytes && context.Features.Get<Key>() is { } key)
        {
            var entries = _byState.GetOrAdd(state, static _ => new(new MemoryCacheOptions { SizeLimit = MaxBytes }));
            var size = EntryBytes + key.Bytes + json.Length;
            entries.Set(key, new Entry(json, condition), new MemoryCacheEntryOptions { Size = size });
        }

        return context.WriteAsync(json);
    }

    private async ValueTask<bool> TryRespondFromCacheAsync(HttpContext context, byte[] body)
    {
        var request = context.Request;
        var key = new Key(
            (request.Path.Value!, request.QueryString.Value ?? "", context.TakesFullResponses(),
                context.WantsOwnContext()),
            body);
        var state = log.State;
        if (_byState.TryGetValue(state, out var entries) && entries.Get<Entry>(key) is { } entry)
        {
            var isImmutable = entry.Condition.Operation is null;
            var isCurrent = isImmutable || ReferenceEquals(await log.TryReadNewestAsync(), state);
            if (isCurrent && TryAuthorize(context, entry.Condition))
            {
                await context.WriteAsync(entry.Json);
                return true;
            }
        }

        // WriteAsync caches the handler's response under this key.
        context.Features.Set(key);
        return false;
    }

    /// <returns>
    /// False if a lookup by id was cached for a subject that this client cannot see. The client may still be allowed to
    /// see the schema under another subject.
    /// </returns>
    /// <exception cref="RejectedException">The client lacks a permission.</exception>
    private static bool TryAuthorize(HttpContext context, CacheCondition condition)
    {
        if (condition.Operation is not { } operation)
        {
            return context.MaySee(condition.Subject);
        }

        if (condition.Request is { References.Count: > 0 } request)
        {
            context.AuthorizeReferences(request);
        }

        context.Require(operation, condition.Subject);
        return true;
    }

    private sealed record Entry(byte[] Json, CacheCondition Condition);

    /// <summary>
    /// The parts of a request that determine its response. The HTTP method is omitted, because each path is cached for
    /// only one method.
    /// </summary>
    private sealed record Key((string Path, string Query, bool IsFull, bool WantsOwnContext) Head, byte[] Body)
    {
        /// <summary>An estimate of its memory, including the UTF-16 copies that the entry's condition holds.</summary>
        public int Bytes => 4 * (Head.Path.Length + Head.Query.Length + Body.Length);

        public bool Equals(Key? other) =>
            other is not null && Head == other.Head && Body.AsSpan().SequenceEqual(other.Body);

        public override int GetHashCode()
        {
            var hash = new HashCode();
            hash.Add(Head.Path.GetHashCode());
            hash.Add(Head.Query.GetHashCode());
            hash.AddBytes(Body);
            return hash.ToHashCode();
        }
    }
}
